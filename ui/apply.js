// Turns manifests into steps for batch.js. Each is checked in a dry run, so that a mistake is found before any is written.
import {discover, kindOf, pathOf} from './api.js';
import {h, sleep, state, warning} from './parts.js';
import {textDiff} from './textdiff.js';
import {comparable, nameIn, readYaml, writeYaml} from './yamltext.js';

const SETTLE_TRIES = 20;
const SETTLE_MS = 500;

const lacksSomething = error => error.code === 404 || (error.code === 403 && /(not|was) found/.test(error.message));

function servedKind({apiVersion, kind}) {
  const known = kindOf({apiVersion, kind});
  if (!known) throw Object.assign(new Error(`The cluster has no kind ${kind} in ${apiVersion}.`), {code: 404});
  return {...known, apiVersion};
}

// A later apply removes only the fields that an apply has set. A user without the verb `patch` can still create.
async function create(manifest, options) {
  const send = (method, name) => writeYaml(method, pathOf(servedKind(manifest), manifest.namespace, name), manifest.text, options);
  const postIfForbidden = error => ([403, 405].includes(error.code) ? send('POST') : Promise.reject(error));
  const {text, warnings} = await (manifest.applied ? send('PATCH', manifest.name).catch(postIfForbidden) : send('POST'));
  if (!options.params?.dryRun) manifest.name ||= nameIn(text);
  return warnings;
}

// A new definition is served, and a new namespace has its service account, only a moment after it was created.
async function createWhenPossible(manifest, session) {
  for (let tries = 1; ; tries++) {
    try {
      if (!kindOf(manifest)) await discover();
      return await create(manifest, {session});
    } catch (error) {
      if (!lacksSomething(error) || tries === SETTLE_TRIES) throw error;
      await sleep(SETTLE_MS);
    }
  }
}

async function planUpdate(kind, path, current, text) {
  const result = await writeYaml('PATCH', path, text, {params: {force: true, dryRun: 'All'}});
  const [before, after] = comparable(kind, current, result.text);
  if (before === after) return {status: state('Unchanged'), run: async () => {}};
  return {
    status: state('Update', 'warn'),
    detail: [warning(result.warnings), textDiff(before, after)],
    run: session => writeYaml('PATCH', path, text, {params: {force: true}, session}),
  };
}

async function planOne(manifest) {
  const kind = servedKind(manifest);
  const path = pathOf(kind, manifest.namespace, manifest.name);
  const current = manifest.applied && (await readYaml(path).catch(error => {
    if (error.code === 403) manifest.applied = false; // the review could not show what an apply would change
    else if (error.code !== 404) throw error;
  }));
  if (current) return planUpdate(kind, path, current, manifest.text);
  return {creates: true, detail: warning(await create(manifest, {params: {dryRun: 'All'}})), run: session => create(manifest, {session})};
}

// A dry run cannot succeed while the object needs another one of the same text.
function planLater(manifest, error, earlier) {
  const provides = ({kind, name = ''}) => (kindOf(manifest) ? error.message.split(/[\s"]/).includes(name || null)
    : kind === 'CustomResourceDefinition' && name.endsWith(`.${manifest.apiVersion.split('/')[0]}`));
  const needed = lacksSomething(error) && earlier.find(step => step.creates && provides(step.manifest));
  return !needed ? {error} : {
    creates: true,
    detail: h('p.muted', null, `It can only be checked once ${needed.title} exists.`),
    run: session => createWhenPossible(manifest, session),
  };
}

// A step that the API refuses has `error`. Without `update`, an object that exists is an error.
export async function planManifests(manifests, {namespace, update}) {
  const steps = [];
  await discover();
  for (const written of manifests) {
    const manifest = {...written, namespace: kindOf(written)?.namespaced === false ? '' : written.namespace || namespace};
    manifest.applied = Boolean(update && manifest.name);
    const plan = await planOne(manifest).catch(error => planLater(manifest, error, steps));
    const title = `${manifest.kind} ${manifest.name || `${manifest.generateName}…`}`;
    steps.push({manifest, title, namespace: manifest.namespace, status: state('Create', 'good'), ...plan});
  }
  return steps;
}
