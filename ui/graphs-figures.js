// The current usage, as tiles on the overview and on an object's summary. It needs graphs.css, but no plot library.
import {VIEWS} from './api.js';
import {METRICS, capacityOf, caveats, newestPoint, sum} from './graphs-data.js';
import {scopeOf} from './graphs-scope.js';
import {asked, h, hrefOf} from './parts.js';
import {quantity} from './summaries/common.js';

const SHOWN = ['cpu', 'memory', 'diskUsed', 'networkReceive', 'networkTransmit'].map(key => METRICS.find(metric => metric.key === key));

// A pod has a limit if it sets one as a whole, or each of its running containers does.
function limitOf({resources, containers, initContainers = []}, key) {
  const running = [...containers, ...initContainers.filter(container => container.restartPolicy === 'Always')];
  const limits = resources?.limits?.[key] ? [resources.limits[key]] : running.map(container => container.resources?.limits?.[key]);
  return limits.every(Boolean) ? sum(limits.map(quantity)) * (key === 'cpu' ? 1e9 : 1) : null;
}

export function Figures(subject) {
  const {kind, namespace, name, object} = subject;
  const {params} = scopeOf(subject);
  const href = object ? hrefOf(kind.id, namespace, name, 'graphs') : '#/graphs';
  const tile = (usage, {key, title, format}) => {
    const value = sum(usage.series.map(series => series[key][newestPoint(usage)]));
    const most = params.pod ? limitOf(object.spec, key) : capacityOf(usage, key);
    return value !== null && h('a.card.tile', {key, href},
      h('span.muted', null, title),
      h('span', null, h('b', null, format(value)), ' ', most > 0 && h('span.muted', null, `of ${format(most)}`)),
      most > 0 && h('span.bar', null, h('span', {class: value >= 0.9 * most && 'warn', style: {width: `${(100 * value) / most}%`}})));
  };
  return asked({path: `${VIEWS}/usage`, params: {...params, span: '10s'}, every: 5000}, usage => [
    usage.series.length > 0 && h('div.tiles.figures', {role: 'group', 'aria-label': 'Current usage'}, SHOWN.map(metric => tile(usage, metric))),
    caveats(usage).map(text => h('p.muted.toolbar', null, text)),
  ]);
}
