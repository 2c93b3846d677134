// The chain as it grows. Each node has a lane, in which the blocks lie that it made; a cut breaks the lane.
import {VIEWS, idOf, kinds, may} from './api.js';
import {deed, isController, who} from './history.js';
import {ago, asked, counted, h, heading, hrefOf, number, section, state} from './parts.js';
import {undoButton} from './undo.js';

const LANES_MAX = 8;
const MOMENTS = {
  cut: ['bad', 'became unreachable'],
  back: ['good', 'reconnected'],
  merged: ['warn', 'abandoned its branch, and replayed its changes on this one'],
};

function nodeTile(node, index) {
  const about = node.self ? 'This node'
    : !node.live ? (node.lastSeen ? ['Last seen ', ago(node.lastSeen)] : 'Not seen since this node started')
    : node.indirect ? 'Reached through other servers'
    : node.behind ? `${counted(node.behind, 'block')} behind`
    : `In sync, round trip ${((node.roundTripUs ?? 0) / 1000).toFixed(1)} ms${node.metered === 'Enabled' ? ', metered link' : ''}`;
  return h('div.card.tile', {key: node.key},
    h('div.spread', null,
      h(`strong.hue${index % 6}`, null, node.name),
      !node.live ? state('Unreachable', 'bad') : node.phase === 'Acting' ? state('Live', 'good') : state(node.phase, 'warn')),
    h('span.muted', null, about, node.seat && !node.acting && '. Does not vote'));
}

function wasCut({cuts}, node, timeUs) {
  const own = cuts.filter(moment => moment.node === node.name && moment.what !== 'merged');
  return own.length ? own.findLast(moment => moment.timeUs <= timeUs)?.what === 'cut' : !node.live;
}

const lanes = (chain, timeUs, markOf) => h('div.lanes', {'aria-hidden': 'true'}, chain.nodes.slice(0, LANES_MAX).map((node, index) =>
  h(`span.hue${index % 6}`, {class: wasCut(chain, node, timeUs) && 'cut'}, markOf(node))));

function changeLine(chain, block, change) {
  const kind = kinds.get(idOf(change));
  const what = `${kind?.kind ?? change.resource} ${change.name}`;
  const gone = change.verb === 'delete';
  const merged = chain.cuts.some(({what, timeUs}) => what === 'back' && change.timeUs < timeUs && timeUs < block.timeUs);
  return h('p', null,
    who(change.user), ` ${deed(change)} `,
    gone || !kind ? what : h('a', {href: hrefOf(kind.id, change.namespace, change.name, 'history')}, what),
    merged && h('span.chip', null, 'made during the partition'),
    gone && !isController(change.user) && kind && may('create', kind, change.namespace) &&
      undoButton({transaction: change.id}, 'Undo', 'quiet'));
}

function blockRow(chain, block) {
  const final = block.height <= chain.final;
  const producer = chain.nodes.find(node => node.key === block.producer);
  return h('li', {key: block.height},
    lanes(chain, block.timeUs, node => node === producer && h('i', {class: final && 'final'})),
    h('div.changes', null,
      block.changes.map(change => changeLine(chain, block, change)),
      block.all > block.changes.length && h('p.muted', null, `and ${number(block.all - block.changes.length)} more`),
      !block.all && h('p.muted', null, 'No changes')),
    h('p.muted.when', null, `#${block.height}`, producer && ` by ${producer.name}`, !final && ', not final', ' · ', ago(block.timeUs / 1000)));
}

function momentRow(chain, {timeUs, node, what}) {
  const [tone, words] = MOMENTS[what];
  return h('li.moment', {key: `${timeUs} ${node}`, class: tone},
    lanes(chain, timeUs, () => null),
    h('div.changes', null, h('strong', null, `${node} ${words}`)),
    h('p.muted.when', null, ago(timeUs / 1000)));
}

export const Chain = () => asked({path: `${VIEWS}/chain`, every: 1000}, chain => {
  const open = chain.head - chain.final;
  const rows = [...chain.blocks, ...chain.cuts].sort((a, b) => b.timeUs - a.timeUs);
  return [
    heading('Chain', `${counted(chain.head, 'block')}, ${open > 0 ? `${number(open)} not final yet` : 'all final'}.`),
    h('div.tiles', null, chain.nodes.map(nodeTile)),
    section('Recent blocks, partitions and merges', h('ol.blocks', null, rows.map(row => (row.what ? momentRow : blockRow)(chain, row)))),
  ];
});
