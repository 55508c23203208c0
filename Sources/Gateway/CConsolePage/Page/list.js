import { h, fill, button, failure } from './dom.js';
import { count } from './format.js';

const pageSize = 100;
/** Rows that are drawn above and below what is seen. */
const margin = 10;

/**
 * @template Row
 * @typedef {{title: string, cell: (row: Row) => unknown, sort?: string, number?: boolean,
 *     rank?: number, wide?: boolean}} Column
 */

/**
 * A table of any length. The server searches, sorts and cuts; rows are fetched and drawn as far as
 * they are seen.
 *
 * - `name`: of what there are rows. `find`: what the search field says.
 * - `load(query, signal)` gives `{ total, rows }` for `from`, `count`, `search`, `sort`, `order`.
 * - `columns`: `title`, `cell(row)`, and where there are such: `sort` (the server's name of the
 *   order), `number`, `rank` (2 and 3 give way on narrow screens), `wide`.
 * - `sort`: the first order. `every`: milliseconds after which what is seen is fetched again.
 */
export function list(page, options) {
    const made = new List(page, options);
    if (options.every) page.every(options.every, made.refresh);
    made.refresh();
    return made;
}

class List {
    #page;
    #options;
    #state;
    #total = null;
    // All rows have the same, which the style sheet says; a browser's zoom may change it a little.
    #height = 34;
    /** Counts what was asked for: answers to an earlier question come too late. */
    #turn = 0;
    #pages = new Map();
    #drawn = new Map();
    #heads;
    #before = this.#space();
    #after = this.#space();
    #body = h('tbody', null, this.#before, this.#after);
    #table;
    #input;
    #summary = h('p', { class: 'summary', role: 'status' });
    #result = h('div', { class: 'result' });
    #redraw = framed(() => this.#draw());

    constructor(page, options) {
        this.#page = page;
        this.#options = options;
        this.#state = {
            search: page.query.get('search') ?? '',
            sort: page.query.get('sort') ?? options.sort,
            order: page.query.get('order') ?? 'asc',
        };
        this.#heads = options.columns.map((column) => this.#head(column));
        this.#table = h(
            'table',
            { class: 'list', 'aria-label': options.name },
            h('thead', null, h('tr', null, this.#heads)),
            this.#body,
        );
        const find = options.find ?? `Search ${options.name}`;
        this.#input = h('input', {
            type: 'search',
            value: this.#state.search,
            'data-search': true,
            'aria-label': find,
            placeholder: find,
            oninput: debounced(() => this.#restart({ search: this.#input.value.trim() })),
        });
        fill(
            this.#result,
            h('p', { class: 'state', 'aria-busy': 'true' }, `Loading ${options.name}…`),
        );
        window.addEventListener('scroll', this.#redraw, { signal: page.signal, passive: true });
        window.addEventListener('resize', this.#redraw, { signal: page.signal });
        this.element = h(
            'section',
            { class: 'listing' },
            h(
                'div',
                { class: 'tools' },
                options.search !== false && this.#input,
                options.tools,
                this.#summary,
            ),
            this.#result,
        );
    }

    #head(column) {
        const sort = () => {
            const isTurned =
                this.#state.sort === column.sort ? this.#state.order === 'asc' : column.number;
            this.#restart({ sort: column.sort, order: isTurned ? 'desc' : 'asc' });
        };
        return h(
            'th',
            classes(column),
            column.sort
                ? h('button', { type: 'button', onclick: sort }, column.title)
                : column.title,
        );
    }

    #space() {
        return h('tr', { class: 'space', 'aria-hidden': 'true' }, h('td', { colspan: 99 }));
    }

    /** Shows the rows of another search or in another order, and notes it in the address. */
    #restart(changes) {
        Object.assign(this.#state, changes);
        const { search, sort, order } = this.#state;
        this.#page.setQuery({
            search,
            sort: sort === this.#options.sort ? '' : sort,
            order: order === 'asc' ? '' : order,
        });
        this.refresh();
    }

    /** Fetches again what is seen; what is shown stays until the answer is there. */
    refresh = async () => {
        const mine = ++this.#turn;
        const [first, last] = (this.#total === null ? [0, 0] : this.#seen()).map((index) =>
            Math.floor(index / pageSize),
        );
        const wanted = Array.from({ length: last - first + 1 }, (_, index) => first + index);
        this.#table.setAttribute('aria-busy', 'true');
        try {
            const answers = await Promise.all(wanted.map((number) => this.#fetch(number)));
            if (mine !== this.#turn) return;
            this.#pages = new Map(answers.map((answer, index) => [wanted[index], answer.rows]));
            this.#total = answers[0].total;
            this.#show();
        } catch (error) {
            this.#fail(error, mine);
        } finally {
            this.#table.removeAttribute('aria-busy');
        }
    };

    #fetch(number) {
        return this.#options.load(
            { ...this.#state, from: number * pageSize, count: pageSize },
            this.#page.signal,
        );
    }

    #fail(error, mine) {
        if (error.name === 'AbortError' || mine !== this.#turn) return;
        this.#total = null;
        this.#pages.clear();
        this.#input.hidden = error.status === 501;
        fill(this.#result, failure(error, this.refresh));
        fill(this.#summary);
    }

    #show() {
        const { search, sort, order } = this.#state;
        this.#heads.forEach((head, index) => {
            const isSorted = sort && this.#options.columns[index].sort === sort;
            if (isSorted)
                head.setAttribute('aria-sort', order === 'asc' ? 'ascending' : 'descending');
            else head.removeAttribute('aria-sort');
        });
        this.#input.hidden = !this.#total && !search;
        const summary = `${count(this.#total)} ${search ? 'found' : 'total'}`;
        fill(this.#summary, (this.#total > 0 || search) && summary);
        if (!this.#total) {
            const reason = search
                ? h('p', null, `No names contain “${search}”.`)
                : this.#options.empty();
            fill(this.#result, h('div', { class: 'state' }, reason));
            return;
        }
        if (this.#table.parentNode !== this.#result) fill(this.#result, this.#table);
        this.#table.setAttribute('aria-rowcount', this.#total + 1);
        this.#draw();
    }

    /** The first and the last row to be drawn: those on the screen, and a few more. */
    #seen() {
        const top = this.#table.isConnected ? this.#body.getBoundingClientRect().top : 0;
        const first = Math.floor(-top / this.#height) - margin;
        const last = Math.ceil((window.innerHeight - top) / this.#height) + margin;
        return [first, last].map((index) => Math.max(0, Math.min(index, this.#total - 1)));
    }

    #draw() {
        if (!this.#total || !this.#table.isConnected) return;
        const [first, last] = this.#seen();
        for (const [index, row] of this.#drawn) {
            if (index >= first && index <= last) continue;
            row.remove();
            this.#drawn.delete(index);
        }
        let place = this.#before;
        for (let index = first; index <= last; index += 1) {
            const row =
                this.#drawn.get(index) ?? h('tr', { 'aria-rowindex': index + 2, onclick: follow });
            this.#drawn.set(index, row);
            this.#update(row, this.#row(index));
            if (place.nextSibling !== row) place.after(row);
            place = row;
        }
        this.#before.firstChild.style.height = `${first * this.#height}px`;
        this.#after.firstChild.style.height = `${(this.#total - 1 - last) * this.#height}px`;
        const { height } = this.#drawn.get(first).getBoundingClientRect();
        if (height && height !== this.#height) {
            this.#height = height;
            this.#redraw();
        }
    }

    /** The data of a row; nothing while it is fetched. */
    #row(index) {
        const number = Math.floor(index / pageSize);
        const known = this.#pages.get(number);
        if (known) return known[index % pageSize];
        this.#pages.set(number, []);
        const mine = this.#turn;
        this.#fetch(number).then(
            (answer) => {
                if (mine !== this.#turn) return;
                this.#pages.set(number, answer.rows);
                this.#draw();
            },
            (error) => this.#fail(error, mine),
        );
        return undefined;
    }

    /** Cells that are as they were stay, and with them the focus. */
    #update(element, row) {
        this.#options.columns.forEach((column, index) => {
            const content = row ? column.cell(row) : '…';
            const cell = index
                ? h('td', classes(column), content)
                : h('th', { ...classes(column), scope: 'row' }, content);
            const old = element.children[index];
            if (!old) element.append(cell);
            else if (!old.isEqualNode(cell)) old.replaceWith(cell);
        });
    }
}

/** The number of rows on one page of `paged`. */
const pagedRows = 25;

/**
 * Shows rows that the browser already holds, one page at a time. The search field and the page
 * buttons appear only if there are several pages, and keep their state when `show` replaces the rows.
 *
 * - `name`: the plural noun for the rows. `text(row)`: the string that a search matches.
 * - `draw(rows)` returns the table for one page.
 */
export function paged(name, text, draw) {
    let all = [];
    let from = 0;
    const turn = (step) => {
        from = step ? from + step : 0;
        update();
    };
    const input = h('input', {
        type: 'search',
        'aria-label': `Search ${name}`,
        placeholder: `Search ${name}`,
        oninput: (event) => {
            // An enclosing dialog treats input events as changes to its form.
            event.stopPropagation();
            turn(0);
        },
        onkeydown: (event) => {
            if (event.key === 'Enter') event.preventDefault();
        },
    });
    const previous = button('Previous', () => turn(-pagedRows), { class: 'quiet' });
    const next = button('Next', () => turn(pagedRows), { class: 'quiet' });
    const summary = h('p', { class: 'summary' });
    const tools = h('div', { class: 'tools' }, input, previous, next, summary);
    const body = h('div');
    const element = h('div', { class: 'listing' }, body);

    function update() {
        const isLong = all.length > pagedRows;
        if (!isLong) tools.remove();
        else if (!tools.parentNode) element.prepend(tools);
        const search = isLong ? input.value.trim().toLowerCase() : '';
        const found = all.filter((row) => text(row).toLowerCase().includes(search));
        if (from >= found.length) from = 0;
        const rows = found.slice(from, from + pagedRows);
        previous.disabled = from === 0;
        next.disabled = from + pagedRows >= found.length;
        summary.textContent = rows.length
            ? `${count(from + 1)}–${count(from + rows.length)} of ${count(found.length)}`
            : '0 found';
        fill(body, draw(rows));
    }

    function show(rows) {
        all = rows;
        update();
        return element;
    }
    return { show };
}

/** A click anywhere in a row does what its link does. */
function follow(event) {
    if (event.target.closest('a, button, input') || String(window.getSelection())) return;
    event.currentTarget.querySelector('th a')?.click();
}

function classes({ number, rank, wide }) {
    const names = [number && 'number', rank && `rank${rank}`, wide && 'wide'].filter(Boolean);
    return { class: names.join(' ') || null };
}

/** Does something once nobody has asked for it for a moment. */
export function debounced(action) {
    let timer;
    return () => {
        clearTimeout(timer);
        timer = setTimeout(action, 200);
    };
}

/** Does something at most once for each picture that the browser draws. */
function framed(action) {
    let isAsked = false;
    return () => {
        if (isAsked) return;
        isAsked = true;
        requestAnimationFrame(() => {
            isAsked = false;
            action();
        });
    };
}
