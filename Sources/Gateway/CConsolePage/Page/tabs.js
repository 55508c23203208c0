import { h } from './dom.js';

/** The parts of a page, each with its address. */
export function tabs(name, chosen, links) {
    return h(
        'nav',
        { class: 'tabs', 'aria-label': name },
        links.map(([part, text, href]) =>
            h('a', { href, 'aria-current': part === chosen ? 'page' : null }, text),
        ),
    );
}
