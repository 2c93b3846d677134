// A shell in a container, by the protocol of kubectl exec: the first byte of a message names its channel.
import {query, socket} from './api.js';
import {Component, button, empty, h, problem} from './parts.js';

const [INPUT, OUTPUT, , STATUS, SIZE] = [0, 1, 2, 3, 4];
const COMMAND = ['sh', '-c', 'export TERM=xterm-256color; command -v bash >/dev/null && exec bash; exec sh'];

// It begins by a click, so that no link runs anything.
export class Shell extends Component {
  componentWillUnmount() {
    this.left = true;
    this.close?.();
  }

  async open(container) {
    const {openTerminal} = await import('./terminal.js');
    if (this.left) return;
    this.close?.();
    await new Promise(drawn => this.setState({opened: true, ended: null}, drawn));
    const params = query({container, stdin: true, stdout: true, tty: true});
    for (const word of COMMAND) params.append('command', word);
    const link = socket(`${this.props.path}/exec`, params, 'v4.channel.k8s.io');
    const send = (channel, text) =>
      link.readyState === WebSocket.OPEN && link.send(new TextEncoder().encode(String.fromCharCode(channel) + text));
    const terminal = openTerminal(this.base.querySelector('.screen'), {
      typed: text => send(INPUT, text),
      resized: (Width, Height) => send(SIZE, JSON.stringify({Width, Height})),
      left: () => this.base.querySelector('button').focus(),
    });
    const decoder = new TextDecoder();
    let message = 'No shell could be opened. Is the container running?';
    link.onopen = () => {
      message = 'The shell has ended.';
      terminal.fit();
    };
    link.onmessage = ({data}) => {
      const channel = new Uint8Array(data)[0];
      const text = decoder.decode(data.slice(1), {stream: true});
      if (channel === OUTPUT) terminal.write(text);
      if (channel === STATUS && text) message = JSON.parse(text).message ?? message;
    };
    link.onclose = () => this.setState({ended: {message}});
    this.close = () => {
      Object.assign(link, {onclose: null}).close();
      terminal.close();
    };
  }

  render({object}, {opened, ended}) {
    return h('div', null,
      h('div.actions.toolbar', null,
        object.spec.containers.map(({name}) => button(`Open a shell in ${name}`, () => this.open(name), !opened && 'primary')),
        opened && h('span.muted', null, 'Press Shift+Tab to leave the terminal.')),
      problem(ended),
      opened ? h(Screen, {key: 'screen'}) : h('div.card', null, empty('No shell is open yet.')));
  }
}

// What is inside belongs to the terminal.
class Screen extends Component {
  shouldComponentUpdate() {
    return false;
  }

  render() {
    return h('div.pane.screen');
  }
}
