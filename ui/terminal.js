// xterm.js, in a file of its own: it is larger than all the rest, and fetched when a shell is opened.
import {Terminal} from 'xterm';

// It writes "&nbsp;" as HTML for screen readers. Whatever is written so, it cannot become an element.
window.trustedTypes?.createPolicy('default', {createHTML: text => text.replaceAll('<', '&lt;')});

// Debian 12 has version 3, which draws on a canvas. Version 5 needs an add-on for that, or else inline styles.
function drawOnCanvas(terminal) {
  try {
    terminal.loadAddon(new (require('xterm-addon-canvas').CanvasAddon)());
  } catch {
    // version 3
  }
}

export function openTerminal(host, {typed, resized, left}) {
  const {fontFamily, backgroundColor: background, color: foreground} = getComputedStyle(host);
  const terminal = new Terminal({fontFamily, fontSize: 13, screenReaderMode: true, theme: {background, foreground}});
  drawOnCanvas(terminal);
  terminal.open(host);
  if (terminal.onData) terminal.onData(typed);
  else terminal.on('data', typed);
  terminal.attachCustomKeyEventHandler(event => {
    if (event.key !== 'Tab' || !event.shiftKey) return true;
    event.preventDefault();
    left();
    return false;
  });
  terminal.focus();
  const fit = () => {
    const {offsetWidth, offsetHeight} = host.querySelector('.xterm-screen');
    if (offsetWidth && offsetHeight)
      terminal.resize(Math.floor((terminal.cols * host.clientWidth) / offsetWidth) - 2,
        Math.floor((terminal.rows * host.clientHeight) / offsetHeight));
    resized(terminal.cols, terminal.rows);
  };
  addEventListener('resize', fit);
  const close = () => {
    removeEventListener('resize', fit);
    try {
      terminal.dispose();
    } catch {
      host.replaceChildren(); // the add-on of version 5.3 fails when its terminal is gone
    }
  };
  return {fit, close, write: text => terminal.write(text)};
}
