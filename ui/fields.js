// Objects as fields: how two versions differ, and how to take a change back. Pure; undefined is "absent".

// Each `kubectl apply` rewrites it, so it is neither shown nor a conflict.
const LAST_APPLIED = 'metadata.annotations.kubectl.kubernetes.io/last-applied-configuration';

const isMap = value => value !== null && typeof value === 'object' && !Array.isArray(value);
const isNamedList = value => Array.isArray(value) && value.every(item => typeof item?.name === 'string') &&
  new Set(value.map(item => item.name)).size === value.length;

const sorted = (_, value) => (isMap(value) ? Object.fromEntries(Object.keys(value).sort().map(key => [key, value[key]])) : value);
export const same = (a, b) => JSON.stringify(a, sorted) === JSON.stringify(b, sorted);

// Values of one sort, taken apart by name. Null where they count as a whole, as lists without names do.
function apart(...values) {
  const there = values.filter(value => value !== undefined);
  const list = there.every(isNamedList);
  if (!list && !there.every(isMap)) return null;
  const maps = values.map((value = []) => new Map(list ? value.map(item => [item.name, item]) : Object.entries(value)));
  const names = [...new Set(maps.flatMap(map => [...map.keys()]))];
  const pathOf = (path, name) => (list ? `${path}[${name}]` : path ? `${path}.${name}` : name);
  return {list, pathOf, members: names.map(name => [name, maps.map(map => map.get(name))])};
}

// [{path, before, after}]
export const differences = (before, after) => allDifferences(before, after, '').filter(({path}) => path !== LAST_APPLIED);

function allDifferences(before, after, path) {
  if (same(before, after)) return [];
  const parts = apart(before, after);
  const inner = parts?.members.flatMap(([name, values]) => allDifferences(...values, parts.pathOf(path, name)));
  return inner?.length ? inner : [{path, before, after}];
}

// What is there now, without the change from before to after. Later changes stay; one of the same field is an error.
export function undone(now, before, after, path = '') {
  if (same(before, after) || same(now, before)) return now;
  if (same(now, after)) return before;
  if (path === LAST_APPLIED) return now;
  const parts = now !== undefined && apart(now, before, after);
  if (!parts) throw new Error(`${path} has been changed again since. Undo that change first.`);
  const members = parts.members.map(([name, values]) => [name, undone(...values, parts.pathOf(path, name))])
    .filter(([, value]) => value !== undefined);
  return parts.list ? members.map(([, item]) => item) : Object.fromEntries(members);
}

// ---- paths as a Conflict has them: .spec.containers[name="web"].image, .metadata.finalizers[="a"] ----

function replacedItem(list, path, change) {
  const [step, inside] = path.match(/^\[((?:"(?:\\.|[^"\\])*"|[^\]"])*)\]/);
  const keys = [...inside.matchAll(/([^=,]*)=("(?:\\.|[^"\\])*"|[^,]*)/g)];
  const index = list.findIndex(item => keys.every(([, key, text]) => same(key ? item[key] : item, JSON.parse(text))));
  const item = replaced(list[index], path.slice(step.length), change);
  return (index < 0 ? [...list, item] : list.map((old, i) => (i === index ? item : old))).filter(kept => kept !== undefined);
}

// A copy in which the field at path has gone through change.
export function replaced(value, path, change) {
  if (!path) return change(value);
  if (path[0] === '[' && Array.isArray(value ?? [])) return replacedItem(value ?? [], path, change);
  if (path[0] !== '.' || !isMap(value)) throw new Error('The object no longer has that field.');
  // Names may have dots, so those that are there tell where one ends.
  const rest = path.slice(1);
  const leads = name => rest === name || (typeof value[name] === 'object' && rest.startsWith(name) && '.['.includes(rest[name.length]));
  const name = Object.keys(value).filter(leads).sort().pop() ?? rest.split('[')[0];
  return {...value, [name]: replaced(Object.hasOwn(value, name) ? value[name] : undefined, rest.slice(name.length), change)};
}

// JavaScript rounds large integers, and would write them back so.
export function checkExact(value) {
  if (Number.isInteger(value) && !Number.isSafeInteger(value))
    throw new Error('The object has a number that a browser cannot represent exactly. Edit it as YAML.');
  if (value && typeof value === 'object') Object.values(value).forEach(checkExact);
  return value;
}
