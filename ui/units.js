// Reads and formats amounts of CPU and memory.
import {counted} from './parts.js';

const DECIMAL = {n: -3, u: -2, m: -1, k: 1, K: 1, M: 2, G: 3, T: 4, P: 5, E: 6};

// The value of a Kubernetes quantity: 250m, 1Gi, 1e3
export function quantity(text = '0') {
  const [, digits, prefix, binary] = String(text).match(/^(.*?)(?:([numkKMGTPE])(i)?)?$/);
  return Number(digits) * (binary ? 1024 : 1000) ** (DECIMAL[prefix] ?? 0);
}

export function bytes(count) {
  const power = Math.min(Math.floor(Math.log2(Math.max(count, 1)) / 10), 5);
  return `${Number((count / 1024 ** power).toFixed(1))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`;
}

export const cores = nano => (nano >= 1e9 ? counted(Number((nano / 1e9).toFixed(2)), 'core') : `${Number((nano / 1e6).toFixed(nano < 1e7 ? 1 : 0))}m`);
