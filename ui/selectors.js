// Label and field selectors, as the API takes them in a query. Pure.

export const named = name => `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`;

export function labelSelector(selector) {
  const terms = (selector?.matchExpressions ?? []).map(({key, operator, values}) =>
    ({Exists: key, DoesNotExist: `!${key}`})[operator] ?? `${key} ${operator.toLowerCase()} (${values})`);
  return [...Object.entries(selector?.matchLabels ?? {}).map(label => label.join('=')), ...terms].join();
}
