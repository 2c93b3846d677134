// The navigation. Its groups can be collapsed, which the browser remembers.
import {signOut} from './api.js';
import {button, h, offered} from './parts.js';
import {SCREENS} from './screens.js';

export const brand = () => h('a.brand', {href: '#/'}, h('img', {src: '/ui/icon.svg', alt: ''}), 'katena');

function group(title, links) {
  const key = `katena-collapsed-${title}`;
  const onToggle = ({target}) => (target.open ? localStorage.removeItem(key) : localStorage.setItem(key, 'yes'));
  return h('details', {key, open: !localStorage.getItem(key), onToggle}, h('summary', null, title), links);
}

export function Menu({self, route, namespace, open, close}) {
  const link = ({id, title}) => h('a', {key: id, href: `#/${id}`, onClick: close, 'aria-current': id === route.id && 'page'}, title);
  return h('nav.menu', {'aria-label': 'Main', class: open && 'open'},
    brand(),
    h('div.links', null, Object.entries(SCREENS).map(([title, screens]) => {
      const links = offered(screens, {self, route, namespace}).map(link);
      return title && links.length ? group(title, links) : links;
    })),
    h('div.user', null, h('span', {title: self.user}, self.user), button('Sign out', signOut, 'quiet')));
}
