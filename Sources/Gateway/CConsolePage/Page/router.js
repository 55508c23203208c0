import { h, fill, loading, failure } from './dom.js';
import { prefix } from './api.js';
import { spelled } from './visible.js';

const main = document.getElementById('main');
let routes = [];

/** The address of a page; each part may be any text. */
export const at = (...parts) => `${prefix}/console/${parts.map(encodeURIComponent).join('/')}`;

let leave = new AbortController();
let shown = '';

function match(path) {
    const parts = path.replace(/\/+$/, '').split('/');
    for (const [pattern, view] of routes) {
        const names = pattern.split('/');
        if (names.length !== parts.length) continue;
        const found = {};
        const isSame = names.every((name, index) => {
            if (!name.startsWith(':')) return name === parts[index];
            found[name.slice(1)] = decodeURIComponent(parts[index]);
            return true;
        });
        if (isSame) return [view, found];
    }
    return [missing, {}];
}

async function missing(page) {
    page.title('Not found');
    page.show(
        h('h1', null, 'Page not found'),
        h('p', null, h('a', { href: at('topics') }, 'Go to topics')),
    );
}

/** Draws the page of the present address. */
async function draw({ isNew }) {
    leave.abort();
    leave = new AbortController();
    const { signal } = leave;
    const query = new URLSearchParams(location.search);
    shown = location.href.replace(/#.*/, '');
    const { pathname } = location;
    const path = pathname.startsWith(`${prefix}/`) ? pathname.slice(prefix.length) : pathname;
    const [view, names] = match(path);
    const section = path.split('/')[2] || 'overview';
    for (const link of document.querySelectorAll('#nav a')) {
        if (link.dataset.section === section) link.setAttribute('aria-current', 'page');
        else link.removeAttribute('aria-current');
    }
    const page = {
        signal,
        query,
        ...names,
        title(text) {
            document.title = `${spelled(text)} – Martlet`;
        },
        show(...children) {
            if (!signal.aborted) fill(main, children);
        },
        /** Does something again and again while the page is open and can be seen. */
        every(milliseconds, action) {
            const timer = setInterval(() => {
                if (!document.hidden) action();
            }, milliseconds);
            signal.addEventListener('abort', () => clearInterval(timer));
        },
        /** Notes in the address what is shown, so that the link leads to it. */
        setQuery(values) {
            if (signal.aborted) return;
            for (const [name, value] of Object.entries(values)) {
                if (value === '' || value === null || value === undefined) query.delete(name);
                else query.set(name, value);
            }
            const text = String(query);
            history.replaceState(history.state, '', location.pathname + (text && `?${text}`));
            shown = location.href;
        },
        again: () => draw({ isNew: false }),
    };
    fill(main, loading('the page'));
    if (isNew) window.scrollTo(0, 0);
    try {
        await view(page);
    } catch (error) {
        if (error.name === 'AbortError' || signal.aborted) return;
        if (!(error.remedy || error.status !== undefined)) console.error(error);
        fill(main, h('h1', null, 'This page failed to load'), failure(error, page.again));
    }
    // On a phone, the current link may be outside its row.
    for (const link of document.querySelectorAll('nav a[aria-current]')) {
        const row = link.parentElement;
        row.scrollLeft = link.offsetLeft - row.offsetLeft - (row.clientWidth - link.offsetWidth) / 2;
    }
    if (isNew && !signal.aborted) main.focus({ preventScroll: true });
}

export function go(address) {
    history.pushState(null, '', address);
    return draw({ isNew: true });
}

document.addEventListener('click', (event) => {
    const link = event.target.closest('a[href]');
    const isPlain =
        !event.defaultPrevented &&
        event.button === 0 &&
        !event.metaKey &&
        !event.ctrlKey &&
        !event.shiftKey &&
        !event.altKey;
    if (!link || !isPlain || link.target) return;
    if (!link.getAttribute('href').startsWith(`${prefix}/console`)) return;
    event.preventDefault();
    go(link.getAttribute('href'));
});

window.addEventListener('popstate', () => {
    // A jump within the page is no other page.
    if (location.href.replace(/#.*/, '') === shown) return;
    draw({ isNew: false });
});

document.addEventListener('keydown', (event) => {
    const isWriting = event.target.closest('input, textarea, select, dialog');
    if (event.key === '/' && !isWriting && !event.ctrlKey && !event.metaKey && !event.altKey) {
        const search = main.querySelector('[data-search]');
        if (!search) return;
        event.preventDefault();
        search.focus();
        search.select();
    } else if (event.key === 'Escape' && event.target.matches('[data-search]')) {
        event.target.blur();
    }
});

/** Shows the page of the present address, and from now on that of each that is gone to. */
export function start(known) {
    routes = known;
    draw({ isNew: false });
}
