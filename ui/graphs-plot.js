// One metric over time, stacked by node. Chart.js draws the series; the cursor and the marks are elements above its canvas.
import {Chart, Filler, LineController, LineElement, LinearScale, PointElement} from 'chart.js';
import {capacityOf, sum} from './graphs-data.js';
import {Component, h} from './parts.js';

Chart.register(Filler, LineController, LineElement, LinearScale, PointElement);

const MARGIN = {left: 68, right: 16, top: 8, bottom: 32}; // around the series, in pixels
const HUES = ['accent', 'blue', 'violet', 'warn', 'pink', 'olive']; // as .hue0 to .hue5
const TICKS_S = [120, 300, 900, 7200, 21600];
const MARK_WIDTH = 0.09; // of the axis; closer changes share a mark
const KEYS = {ArrowLeft: -1, ArrowRight: 1, ArrowDown: -1, ArrowUp: 1, PageDown: -12, PageUp: 12, Home: -Infinity, End: Infinity};
const darkMode = matchMedia('(prefers-color-scheme: dark)');

const colour = name => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
const hueOf = ({sources}, {node}) => sources.findIndex(source => source.node === node) % HUES.length;
const lengthOf = ({points, step}) => (points - 1) * step;
const totalAt = ({series}, key, index) => sum(series.map(one => one[key][index]));

// Round times of the browser's time zone.
function timeTicks(usage) {
  const every = TICKS_S.find(seconds => lengthOf(usage) / seconds <= 4);
  const zone = 60 * new Date().getTimezoneOffset();
  const ticks = [];
  for (let value = Math.ceil((usage.start - zone) / every) * every + zone; value <= usage.start + lengthOf(usage); value += every) ticks.push({value});
  return ticks;
}

// Steps that are round in the unit which the labels have, such as 50 MiB.
function valueSteps(usage, {key, base, least}) {
  const peak = Math.max(least, ...Array.from({length: usage.points}, (_, index) => totalAt(usage, key, index)));
  const unit = base ** Math.floor(Math.log2(peak) / Math.log2(base));
  const stepSize = unit * [0.5, 1, 2, 5, 10, 20, 50, 100, 200, base / 4].find(step => peak / (unit * step) <= 4);
  return {stepSize, max: stepSize * Math.ceil(peak / stepSize)};
}

function optionsOf(usage, metric) {
  const {stepSize, max} = valueSteps(usage, metric);
  const labels = {color: colour('muted'), font: {size: 11}, maxRotation: 0};
  const clock = seconds => new Date(1000 * seconds).toLocaleTimeString([], {hourCycle: 'h23', timeStyle: 'short'});
  return {
    animation: false,
    events: [],
    maintainAspectRatio: false,
    layout: {autoPadding: false, padding: {top: MARGIN.top, right: MARGIN.right}},
    scales: {
      x: {
        type: 'linear', min: usage.start, max: usage.start + lengthOf(usage),
        grid: {display: false, borderColor: colour('edge')},
        ticks: {...labels, padding: 8, callback: clock},
        afterBuildTicks: axis => (axis.ticks = timeTicks(usage)),
        afterFit: axis => Object.assign(axis, {height: MARGIN.bottom, paddingLeft: 0, paddingRight: 0}),
      },
      y: {
        stacked: true, min: 0, max,
        grid: {color: colour('line'), drawBorder: false, drawTicks: false},
        ticks: {...labels, padding: 6, stepSize, callback: value => (value ? metric.format(value) : '0')},
        afterFit: axis => Object.assign(axis, {width: MARGIN.left, paddingTop: 0}),
      },
    },
  };
}

function datasetOf(usage, series, key) {
  const values = series[key];
  const hue = colour(HUES[hueOf(usage, series)]);
  return {
    data: values.map((y, index) => ({x: usage.start + index * usage.step, y})),
    pointRadius: values.map((_, index) => ((values[index - 1] ?? values[index + 1] ?? null) === null ? 1.5 : 0)), // no line reaches it
    borderColor: hue, backgroundColor: `${hue}30`, borderWidth: 1.5, borderJoinStyle: 'round', fill: 'stack', clip: 3,
  };
}

// What is inside belongs to Chart.js.
class Canvas extends Component {
  repaint = () => this.draw(this.props);

  draw({usage, metric}) {
    this.chart.options = optionsOf(usage, metric);
    this.chart.data.datasets = usage.series.map(series => datasetOf(usage, series, metric.key));
    this.chart.update();
  }

  componentDidMount() {
    const canvas = this.base.appendChild(document.createElement('canvas'));
    this.chart = new Chart(canvas, {type: 'line', options: optionsOf(this.props.usage, this.props.metric)});
    darkMode.addEventListener('change', this.repaint);
    this.repaint();
  }

  shouldComponentUpdate(props) {
    if (props.usage !== this.props.usage) this.draw(props);
    return false;
  }

  componentWillUnmount() {
    darkMode.removeEventListener('change', this.repaint);
    this.chart.destroy();
    this.base.replaceChildren();
  }

  render() {
    return h('div.canvas', {'aria-hidden': 'true'});
  }
}

// Each change has a line, and neighbouring ones share a button. The keyboard reaches them in the list of changes.
function marks({usage, changes, reveal}) {
  const place = ({time}) => Math.max(0, Math.min(1, (time / 1000 - usage.start) / lengthOf(usage)));
  const at = change => ({left: `${100 * place(change)}%`});
  const groups = [];
  for (const change of changes) {
    if (groups.length && place(groups.at(-1)[0]) - place(change) < MARK_WIDTH) groups.at(-1).push(change);
    else groups.push([change]);
  }
  return [
    changes.map(change => h('i.rule', {style: at(change)})),
    groups.map(([newest, ...older]) => {
      const text = older.length ? `${older.at(-1).label}–${newest.label}` : newest.label;
      const title = `Change ${text}: ${newest.name} ${newest.summary}`;
      return h('button.badge', {type: 'button', tabIndex: -1, style: at(newest), title, 'aria-label': title, onClick: () => reveal(newest.id)}, text);
    }),
  ];
}

// index: the point whose values are shown; time: its time as text; point(seconds or null) moves the cursor.
export function Plot(props) {
  const {usage, metric, index, time, pointing, point} = props;
  const {key, title, format} = metric;
  const last = usage.points - 1;
  const [value, capacity] = [totalAt(usage, key, index), capacityOf(usage, key)];
  const moveTo = target => point(usage.start + usage.step * Math.max(0, Math.min(last, target)));
  const follow = event => moveTo(Math.round((last * event.offsetX) / event.target.clientWidth));
  const onKeyDown = event => {
    if (!KEYS[event.key] || event.altKey) return;
    event.preventDefault();
    moveTo(index + KEYS[event.key]);
  };
  return h('figure.card.plot', null,
    h('figcaption.spread', null, h('h2', null, title),
      h('span', null, h('strong', null, format(value)), h('span.muted', null, capacity > 0 && ` of ${format(capacity)}`, pointing && ` at ${time}`))),
    h('div.drawing', null,
      h(Canvas, {usage, metric}),
      h('div.overlay', {style: MARGIN},
        h('div.slider', {
          role: 'slider', tabIndex: 0, 'aria-label': `${title} over time`, 'aria-valuemin': '0', 'aria-valuemax': last, 'aria-valuenow': String(index),
          'aria-valuetext': `${value === null ? 'not measured' : format(value)} at ${time}`,
          onKeyDown, onPointerDown: follow, onPointerMove: follow, onBlur: () => point(null),
          onPointerLeave: event => event.pointerType === 'mouse' && point(null),
        }),
        h('i.cursor', {hidden: !pointing, style: {left: `${(100 * index) / last}%`}}),
        marks(props))),
    usage.series.length > 1 && h('ul.legend', null, usage.series.map(series =>
      h('li', {class: `hue${hueOf(usage, series)}`}, series.node, ' ', h('span.muted', null, format(series[key][index]))))));
}
