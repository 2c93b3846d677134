// The metrics of /usage, and how to read and write their values. A value that was not measured is null.
import {counted} from './parts.js';
import {bytes, cores} from './units.js';

const orDash = format => value => (value === null ? '–' : format(value));
const size = {format: orDash(bytes), base: 1024, least: 1 << 20};
const rate = {format: orDash(value => `${bytes(value)}/s`), base: 1024, least: 1024};

// An axis reaches at least to `least`, so that noise looks small.
export const METRICS = [
  {key: 'cpu', title: 'CPU', format: orDash(cores), base: 1000, least: 1e7},
  {key: 'memory', title: 'Memory', ...size},
  {key: 'networkReceive', title: 'Network in', ...rate},
  {key: 'networkTransmit', title: 'Network out', ...rate},
  {key: 'diskRead', title: 'Disk reads', ...rate},
  {key: 'diskWrite', title: 'Disk writes', ...rate},
  {key: 'diskUsed', title: 'Disk space', ...size},
];

export const sum = values => values.reduce((all, value) => (value === null ? all : all + value), null);
export const capacityOf = ({sources}, key) => sum(sources.map(source => source.capacity?.[key] ?? null));

// A node whose clock is behind has not sampled the last point yet.
export const latest = (series, key) => series[key].at(-1) ?? series[key].at(-2) ?? null;
export const newestPoint = ({series, points}) =>
  points - (series.some(({memory}) => memory.at(-1) === null && memory.at(-2) !== null) ? 2 : 1);

// Sentences about what is missing.
export function caveats({sources, series}) {
  const isBehind = ({node, capacity}) => capacity && series.some(one => one.node === node && latest(one, 'memory') === null);
  const about = (test, text) => {
    const names = sources.filter(test).map(({node}) => node);
    return names.length ? [text(names.includes('') ? counted(names.length, 'node') : names.join(', '))] : [];
  };
  return [
    ...about(({state}) => state === 'unreachable', nodes => `No figures from ${nodes}: unreachable.`),
    ...about(({state}) => state === 'unsupported', nodes => `No figures from ${nodes}: that needs katena 0.7.0 or later, with graphs enabled.`),
    ...about(isBehind, nodes => `No current figures from ${nodes}: just started, or the clock is wrong.`),
    ...about(({truncated}) => truncated, nodes => `Some ended pods may be missing: there were too many on ${nodes}.`),
  ];
}
