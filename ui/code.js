// A text area for YAML, with highlighting and line numbers. It needs code.css.
import CodeMirror from 'codemirror/lib/codemirror.js';
import 'codemirror/mode/yaml/yaml.js';
import {Component, h} from './parts.js';

const DRAWN_LINES = 1000; // above and below the visible ones, so that the browser's own search finds them

// Unsaved texts outlast a visit to another screen. They may contain secrets, so they stay in memory.
export const drafts = new Map();
addEventListener('beforeunload', event => drafts.size > 0 && event.preventDefault());

// What is inside belongs to CodeMirror.
class Area extends Component {
  componentDidMount() {
    const {text, readOnly} = this.props;
    const submit = () => void this.props.submit?.();
    this.editor = CodeMirror(this.base, {
      value: text, readOnly, mode: 'yaml', theme: 'katena', lineNumbers: true, lineWrapping: true,
      screenReaderLabel: 'YAML', viewportMargin: DRAWN_LINES,
      extraKeys: {Tab: 'indentMore', 'Shift-Tab': 'indentLess', 'Ctrl-S': submit, 'Cmd-S': submit},
    });
    this.editor.on('changes', () => this.props.changed(this.editor.getValue()));
    // Tab moves the focus on until the user works in the text, and again after Escape.
    const setTyping = typing => (this.typing = typing && !this.props.readOnly);
    this.editor.on('keydown', (_, event) => {
      if (event.key === 'Tab') event.codemirrorIgnore = !this.typing;
      else if (event.key !== 'Shift') setTyping(event.key !== 'Escape');
    });
    this.editor.on('mousedown', () => setTyping(true));
    this.editor.on('blur', () => setTyping(false));
  }

  shouldComponentUpdate({text, readOnly}) {
    if (text !== this.props.text && text !== this.editor.getValue()) {
      const {left, top} = this.editor.getScrollInfo();
      this.editor.setValue(text);
      this.editor.scrollTo(left, top);
    }
    this.editor.setOption('readOnly', readOnly);
    return false;
  }

  componentWillUnmount() {
    this.editor.getWrapperElement().remove();
  }

  render() {
    return h('div.card.code');
  }
}

// {text, readOnly, changed(text), submit()}
export const codeArea = props => h('div', {key: 'code'},
  h(Area, props),
  !props.readOnly && h('p.muted.keys', null, 'Ctrl+S opens the review. Escape and then Tab leaves the editor.'));
