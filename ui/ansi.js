// The colours of a line of a log. They map to the theme's, so that all text stays readable. Pure.

const ESCAPES = /\x1b(?:\[([0-?]*)[ -/]*([@-~])|\][^\x07\x1b]*(?:\x07|\x1b\\))/;
const SPANS_MAX = 64;

function styled({colour, bold}, parameters) {
  const codes = parameters.split(';').map(Number);
  while (codes.length) {
    const code = codes.shift();
    if (code === 0 || code === 39) colour = undefined;
    if ([0, 1, 22].includes(code)) bold = code === 1;
    if ((code >= 30 && code <= 37) || (code >= 90 && code <= 97)) colour = code % 10;
    if ([38, 48, 58].includes(code)) {
      const [space, index] = codes.splice(0, codes[0] === 5 ? 2 : 4);
      if (code === 38) colour = space === 5 && index < 16 ? index % 8 : undefined;
    }
  }
  return {colour, bold};
}

// [{text, colour (0 to 7), bold}]. Other escape sequences are dropped.
export function spansOf(line) {
  const [first, ...rest] = line.split(ESCAPES);
  const spans = [{text: first}];
  for (let i = 0; i < rest.length; i += 3) {
    const [parameters, command, text] = rest.slice(i, i + 3);
    if (command === 'm' && spans.length < SPANS_MAX) spans.push({...styled(spans.at(-1), parameters), text});
    else spans.at(-1).text += text;
  }
  return spans.filter(span => span.text);
}
