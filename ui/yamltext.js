// Objects as the YAML that the API writes. They stay text, so that no number is rounded and no scalar changes its type.
import {parse} from 'yaml';
import {request, write} from './api.js';

const YAML = 'application/yaml';
const AS_YAML = {accept: YAML, parseError: parse};
const MANAGED = /(^metadata:\n(?: .*\n|\n)*?) {2}managedFields:\n(?: {2}[- ].*\n)*/m;
const STATUS = /^status:.*\n(?: .*\n|\n)*/m;
const COUNTERS = ['generation', 'resourceVersion'].map(name => new RegExp(`(^metadata:\n(?: .*\n|\n)*?)( {2}${name}: .*\n)`, 'm'));

const textOf = async response => (await response.text()).replace(MANAGED, '$1');
export const nameIn = text => parse(text, {schema: 'failsafe'}).metadata.name;
export const readYaml = async path => textOf(await request(path, AS_YAML));

// Resolves to the object that the API has stored, or in a dry run would store, and to the API's warnings.
export async function writeYaml(method, path, text, options) {
  const response = await write(method, path, text, method === 'PATCH' ? 'application/apply-patch+yaml' : YAML, {...options, ...AS_YAML});
  return {text: await textOf(response), warnings: response.headers.get('Warning')?.replaceAll('299 - ', '')};
}

// `text` with the generation and resourceVersion of `other`.
export const withCountersOf = (other, text) =>
  COUNTERS.reduce((result, line) => result.replace(line, (_, head, own) => head + (other.match(line)?.[2] ?? own)), text);

// Two versions of an object, without the differences that no user makes.
export const comparable = (kind, before, after) =>
  [before, withCountersOf(before, after)].map(text => (kind.parts.includes('status') ? text.replace(STATUS, '') : text));
