import { h, fill, failure, field, loading, sentence } from './dom.js';
import { get, post, remove } from './api.js';
import { change, changeButton } from './change.js';
import { command } from './commands.js';
import { debounced, paged } from './list.js';
import { bytes, count, counted } from './format.js';

/** The number of unmet goals that the preview lists. */
const shownProblems = 10;

const words = (input) => input.value.split(/[\s,]+/).filter(Boolean);

/** Evens the load of brokers, once it has been seen what that moves. */
export function rebalance(then, isBalancerOn) {
    const brokers = { placeholder: 'none', autocomplete: 'off', pattern: '[0-9, ]*' };
    const drain = h('input', { ...brokers, autofocus: true });
    const fresh = h('input', brokers);
    const preview = h('div', {
        class: 'preview',
        role: 'status',
        tabindex: 0,
        'aria-label': 'Planned changes',
    });
    const flag = (name, input) => (words(input).length ? [name, words(input).join(',')] : []);
    let moves = [];
    // Answers to an earlier question come too late.
    let turn = 0;
    const { dialog, confirm } = change({
        title: 'Rebalance',
        action: 'Start',
        done: 'The rebalance has started.',
        then,
        fields: [
            h(
                'div',
                { class: 'fields' },
                field('Brokers to drain', drain),
                field('Brokers to fill', fresh),
            ),
            h('p', { class: 'hint' }, 'Leave both empty to balance all brokers.'),
            isBalancerOn &&
                h(
                    'p',
                    { class: 'hint warn' },
                    'The balancer is on, and may later undo these moves. To keep a drained broker ' +
                        'empty, list it in martlet.balance.remove.brokers.',
                ),
            preview,
        ],
        command: () => command('rebalance execute', flag('--drain', drain), flag('--fill', fresh)),
        submit: () => post(['rebalance'], { moves }),
    });

    async function look() {
        const mine = ++turn;
        confirm.disabled = true;
        fill(preview, loading('the plan'));
        try {
            const goals = { drain: words(drain).map(Number), fill: words(fresh).map(Number) };
            const plan = await post(['rebalance', 'plan'], goals);
            if (mine !== turn) return;
            moves = plan.moves;
            confirm.disabled = !moves.length;
            fill(preview, planTable(plan));
        } catch (error) {
            if (mine === turn) fill(preview, failure(error));
        }
    }

    const soon = debounced(look);
    dialog.addEventListener('input', () => {
        turn++;
        confirm.disabled = true;
        soon();
    });
    look();
}

function planTable(plan) {
    const columns = [
        ['Replicas', 'replicas', count],
        ['Leaders', 'leaders', count],
        ['Size', 'bytes', bytes],
    ];
    const line = ({ id, before, after }) =>
        h(
            'tr',
            null,
            h('th', { scope: 'row' }, id),
            columns.map(([, name, show]) =>
                h('td', { class: 'number' }, `${show(before[name])} → ${show(after[name])}`),
            ),
        );
    const table = (rows) =>
        h(
            'table',
            { 'aria-label': 'Preview' },
            h(
                'thead',
                null,
                h(
                    'tr',
                    null,
                    h('th', null, 'Broker'),
                    columns.map(([title]) => h('th', { class: 'number' }, title)),
                ),
            ),
            h('tbody', null, rows.map(line)),
        );
    const hidden = plan.problems.length - shownProblems;
    return [
        h(
            'p',
            null,
            plan.moves.length
                ? `${counted(plan.moves.length, 'partition')} would change, and ${bytes(plan.bytes)} would be copied.`
                : 'Nothing to do: the cluster is balanced.',
        ),
        plan.problems.slice(0, shownProblems).map((text) => h('p', { class: 'badge warn' }, text)),
        hidden > 0 && h('p', { class: 'badge warn' }, `${counted(hidden, 'more problem')}.`),
        paged('brokers', (row) => String(row.id), table).show(plan.brokers),
    ];
}

/** How far the last rebalance of this console is; `refresh` looks again. */
export function rebalanceProgress(page) {
    const bar = h('progress', { 'aria-label': 'Progress of the rebalance' });
    const text = h('span', { role: 'status' });
    const problem = h('div');
    const stop = changeButton('Stop', () => attempt(() => remove(['rebalance'])).then(refresh), {
        class: 'quiet',
        'aria-label': 'Stop the rebalance',
    });
    const line = h('p', { hidden: true }, bar, ' ', text, ' ', stop);

    async function attempt(call) {
        try {
            const result = await call();
            fill(problem);
            return result;
        } catch (error) {
            if (error.name !== 'AbortError') fill(problem, failure(error));
        }
    }

    async function refresh() {
        const run = await attempt(() => get(['rebalance'], {}, page.signal));
        line.hidden = !run?.total;
        if (line.hidden) return;
        Object.assign(bar, { max: run.total, value: run.done });
        stop.hidden = !run.isRunning;
        text.textContent =
            `Rebalance: ${count(run.done)} of ${counted(run.total, 'partition')} done. ` +
            (run.failure ? sentence(run.failure) : '');
    }

    page.every(1000, refresh);
    refresh();
    return { element: h('div', null, line, problem), refresh };
}
