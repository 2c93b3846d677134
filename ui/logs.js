// The logs of all containers of some pods, as one, in the order of time.
import {spansOf} from './ansi.js';
import {kinds, pathOf, query, request, socket} from './api.js';
import {lineReader} from './live.js';
import {Component, button, checkbox, download, empty, h, live} from './parts.js';

const STREAMS_MAX = 40;
const LINES_MAX = 2000;
const LINE_MAX = 4000;
const TAIL = 200;
const DRAW_MS = 200;
const AGAIN_MS = 3000;
const DOWNLOAD_MAX = 256 << 20;

// One for each run of a container that has a log.
function sourcesOf(pods, previous) {
  return pods.flatMap(({metadata, status}) => {
    const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
    return containers.filter(({state, lastState}) => lastState?.terminated || (!previous && !state.waiting))
      .map(({name, restartCount, state}) => ({
        id: `${metadata.uid}/${name}/${restartCount}`,
        path: pathOf(kinds.get('pods'), metadata.namespace, metadata.name, 'log'),
        container: name,
        runs: state.running && !previous,
        label: containers.length > 1 ? `${metadata.name}/${name}` : metadata.name,
      }));
  });
}

// Saves all that the nodes have of these logs. With several containers, each log has a heading.
async function downloadLogs(name, sources, previous) {
  const parts = [];
  let limitBytes = DOWNLOAD_MAX, failed = 0;
  for (const {path, container, label} of sources) {
    if (sources.length > 1) parts.push(`${parts.length ? '\n' : ''}==> ${label} <==\n`);
    try {
      parts.push(await (await request(path, {params: {container, previous, timestamps: true, limitBytes}})).blob());
      if ((limitBytes -= parts.at(-1).size) <= 0) break;
    } catch (error) {
      if (++failed === sources.length) throw error;
      parts.push(`(${error.message})\n`);
    }
  }
  download(`${name}${previous ? '-previous' : ''}.log`, parts);
  if (limitBytes <= 0) throw new Error(`The file has only the first ${DOWNLOAD_MAX >> 20} MiB. Use kubectl logs for more.`);
  if (failed) throw new Error(`${failed} of ${sources.length} logs could not be read. The file says why.`);
}

const coloured = ({text, colour, bold}) => (bold || colour >= 0 ? h(bold ? 'strong' : 'span', {class: colour >= 0 && `ansi${colour}`}, text) : text);

class Lines extends Component {
  streams = new Map();
  hues = new Map();
  lines = [];
  count = 0;

  componentDidMount() {
    this.follow(this.props.sources);
    this.timer = setInterval(() => this.follow(this.props.sources, true), AGAIN_MS);
  }

  componentWillUpdate() {
    this.atEnd = this.base.scrollHeight - this.base.scrollTop - this.base.clientHeight < 40;
  }

  componentDidUpdate() {
    this.follow(this.props.sources);
    if (this.atEnd) this.base.scrollTop = this.base.scrollHeight;
  }

  componentWillUnmount() {
    clearInterval(this.timer);
    clearTimeout(this.drawing);
    this.follow([]);
  }

  follow(sources, mend) {
    for (const [id, stream] of this.streams) {
      if (sources.some(source => source.id === id)) continue;
      Object.assign(stream.socket, {onerror: null, onmessage: null}).close();
      this.streams.delete(id);
    }
    for (const source of sources) {
      const stream = this.streams.get(source.id);
      if (!stream || (mend && source.runs && stream.socket.readyState === WebSocket.CLOSED)) this.open(source, stream);
    }
  }

  open({id, path, container, label}, stream = {last: ''}) {
    const params = {container, previous: this.props.previous, timestamps: true, tailLines: TAIL};
    const linesOf = lineReader(LINE_MAX);
    const known = stream.last;
    stream.socket = socket(path, query({...params, follow: true}), 'binary.k8s.io');
    stream.socket.onmessage = ({data}) => {
      for (const line of linesOf(data)) {
        const time = line.split(' ', 1)[0];
        if (time > known) this.add(label, (stream.last = time), line.slice(time.length + 1, LINE_MAX));
      }
    };
    // A WebSocket does not tell why it was refused.
    stream.socket.onerror = () => (stream.told ??= request(path, {params})
      .catch(error => this.streams.has(id) && this.add(label, new Date().toISOString(), `(${error.message})`)));
    this.streams.set(id, stream);
  }

  add(label, time, text) {
    if (!this.hues.has(label)) this.hues.set(label, this.hues.size % 6);
    const clock = new Date(time).toTimeString().slice(0, 8);
    const spans = spansOf(text);
    this.lines.push({key: this.count++, label, time, clock, spans, text: spans.map(span => span.text).join('')});
    this.drawing ??= setTimeout(() => {
      this.drawing = null;
      this.lines = this.lines.sort((a, b) => (a.time > b.time) - (a.time < b.time)).slice(-LINES_MAX);
      this.setState({});
    }, DRAW_MS);
  }

  render({filter}) {
    const lines = this.lines.filter(({label, text}) => `${label} ${text}`.toLowerCase().includes(filter.toLowerCase()));
    return h('div.card.pane.log', {role: 'log', 'aria-label': 'Log', 'aria-live': 'off', tabIndex: 0},
      !lines.length && empty('No lines yet.'),
      lines.map(({key, label, clock, spans}) => h('p', {key},
        h('span.muted', null, clock, ' '), this.hues.size > 1 && h(`span.hue${this.hues.get(label)}`, null, label, ' '),
        spans.map(coloured))));
  }
}

export class Logs extends Component {
  render({name, pods}, {filter = '', previous = false}) {
    const onInput = event => this.setState({filter: event.target.value});
    const onChange = () => this.setState({previous: !previous});
    return live(pods, all => {
      const sources = sourcesOf(all, previous);
      return [
        h('div.actions.toolbar', null,
          h('input', {type: 'search', 'aria-label': 'Filter', placeholder: 'Filter', value: filter, onInput}),
          checkbox('Before the last restart', {checked: previous, onChange}),
          sources.length > 0 && button('Download', () => downloadLogs(name, sources, previous)),
          sources.length > STREAMS_MAX && h('span.muted', null, `The first ${STREAMS_MAX} of ${sources.length} containers`)),
        h(Lines, {key: String(previous), sources: sources.slice(0, STREAMS_MAX), filter, previous}),
      ];
    });
  }
}
