// The reports of merges after network partitions: what `katena chain merges` prints.
import {kinds} from './api.js';
import {deed, who} from './history.js';
import {ago, byText, empty, facts, h, heading, hrefOf, linkTo, live, number, section, state, table, warning} from './parts.js';
import {related} from './summaries/common.js';

const DECISIONS_MAX = 50;
const OUTCOMES = {Lost: ['Lost', 'bad'], PartlyLost: ['Partly lost', 'bad'], Superseded: ['Superseded', 'plain'], Dropped: ['Dropped', 'plain']};
const TWICE = {Job: 'Job', CronJob: 'CronJob', StatefulSetPod: 'Pod of a StatefulSet', Replicas: 'ReplicaSet', Lease: 'Lease'};

const total = (items, field) => items.reduce((sum, item) => sum + (item[field] ?? 0), 0);
const gathered = ({writes = []}, field) => writes.flatMap(({node, [field]: items = []}) => items.map(item => ({node, ...item})));
const omitted = ({writes = []}, field) => total(writes, `${field}Omitted`);
const nameOf = ({namespace, name}) => (namespace ? `${namespace}/${name}` : name);
const sidesOf = ({sides = []}, prevailed) => sides.filter(side => Boolean(side.prevailed) === prevailed)
  .map(({nodes, byWitness}) => `${nodes?.join(', ') || 'other nodes'}${byWitness ? ' (reached the witness)' : ''}`).join('; ');

function durationOf({start, end}) {
  const seconds = (new Date(end) - new Date(start)) / 1000;
  if (!(seconds >= 0)) return '';
  return seconds < 120 ? `${Math.round(seconds)} s` : seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

const listing = (title, titles, rows, more) =>
  section(title, rows.length ? table(titles, rows) : h('ul.rows', null, h('li.muted', null, 'Nothing.')),
    more > 0 && h('p.more', null, `and ${number(more)} more`));

// A Conflict belongs to the last partition that began before it was written.
const decisions = (report, reports) => related('conflicts.katena.io', {namespace: ''}, conflicts => {
  const open = conflicts.filter(({metadata}) => reports.find(({start}) => new Date(start) <= new Date(metadata.creationTimestamp)) === report);
  return listing('Needs a decision', ['Object', 'Reason', ''], open.slice(0, DECISIONS_MAX).map(({metadata, object = {}, reason}) => [
    linkTo(object, `${object.kind} ${nameOf(object)}`), reason ?? 'Two sides changed the same fields.',
    h('a', {href: hrefOf('conflicts.katena.io', metadata.namespace)}, 'Decide'),
  ]), open.length - DECISIONS_MAX);
});

function details(report, reports) {
  const counts = field => gathered(report, field).map(({kind, namespace, node, count}) => [kind, namespace, node, count]);
  return [
    report.incomplete && warning('This report is incomplete: part of the history was pruned, or was too long.'),
    report.sides?.filter(side => side.byWitness).length > 1 && warning('Two sides reached the witness, so both acted as the majority.'),
    report.majorityLost && warning('A side that acted as the majority did not prevail: its conditional writes and leader elections may have succeeded on another side too.'),
    facts({
      'Partition began': report.start && new Date(report.start).toLocaleString(), Lasted: durationOf(report),
      'Side that prevailed': sidesOf(report, true), 'Other sides': sidesOf(report, false),
    }),
    decisions(report, reports),
    listing('Changes that were not replayed', ['Object', 'Outcome', 'Change', 'Reason'], gathered(report, 'notReplayed').map(write => [
      `${write.kind} ${nameOf(write)}`, state(...(OUTCOMES[write.outcome] ?? [write.outcome])),
      [who(write.user), ` ${deed(write)} it on ${write.node}`], write.reason,
    ]), omitted(report, 'notReplayed')),
    listing('Pods, Jobs and Leases that ran on two sides', ['Name', 'Kind', 'Count', 'Instances'],
      (report.ranTwice ?? []).map(item => [nameOf(item), TWICE[item.what], item.count, item.instances?.join(', ')]), report.ranTwiceOmitted),
    listing('Merged', ['Kind', 'Namespace', 'From', 'Objects'], counts('merged'), omitted(report, 'merged')),
    listing('Routine writes that were dropped', ['Kind', 'Namespace', 'From', 'Writes'], counts('routineDropped')),
  ];
}

const row = report => [
  h('a', {href: hrefOf('merges', '', report.metadata.name)}, report.metadata.name),
  ago(report.start), durationOf(report), sidesOf(report, true), sidesOf(report, false),
  total(gathered(report, 'merged'), 'count') + omitted(report, 'merged'), gathered(report, 'notReplayed').length + omitted(report, 'notReplayed'),
];

export const Merges = ({route: {name}}) => h('div', null,
  name ? heading(name, h('a', {href: '#/merges'}, 'Merge report'))
    : heading('Merges', "After a network partition, one side's chain prevails, and the changes of the other sides are replayed on it."),
  live({kind: kinds.get('mergereports.katena.io')}, reports => {
    reports.sort((a, b) => byText(b.start, a.start));
    const report = reports.find(({metadata}) => metadata.name === name);
    if (report) return details(report, reports);
    return h('div.card', null, name || !reports.length ? empty(name ? 'There is no such report.' : 'No merges.')
      : table(['Name', 'Partition began', 'Lasted', 'Prevailed', 'Other sides', 'Merged', 'Not replayed'], reports.map(row)));
  }));
