/*
 * A fork among connected validators (docs/internals/consensus.md#fork-choice), for Spin. Each validator has stored one of
 * two rival blocks, and a quorum has stored A, so its writes are acknowledged. Attestations arrive in any order, and
 * lengths and hashes may favour either branch. No validator of that quorum leaves A.
 *
 * The model ends before the wait does: it assumes that attestations arrive in time. Spin finds a violation with -DNO_WAIT.
 */
#ifndef VALIDATORS
#define VALIDATORS 3
#endif
#define QUORUM (VALIDATORS / 2 + 1)
#define A 1
#define B 2

byte head[VALIDATORS];
byte heard[VALIDATORS * VALIDATORS]; /* the latest attestation of each validator at each; 0: none since the fork */

inline choose(v)
{
    own = 0;
    rivals = 0;
    for (k : 0 .. VALIDATORS - 1) {
        own = own + (heard[v * VALIDATORS + k] == head[v]);
        rivals = rivals + (heard[v * VALIDATORS + k] == A + B - head[v])
    }
    if
#ifdef NO_WAIT
    :: rivals >= own -> head[v] = A + B - head[v]
#else
    :: rivals >= own && VALIDATORS - rivals < QUORUM -> head[v] = A + B - head[v]
#endif
    :: true
    fi;
    own = 0;
    rivals = 0;
    k = 0
}

active proctype network()
{
    byte from, to, k, own, rivals;
    atomic {
        for (k : 0 .. VALIDATORS - 1) { head[k] = (k < QUORUM -> A : B) }
        k = 0
    }
    do
    :: atomic {
            select(from : 0 .. VALIDATORS - 1);
            select(to : 0 .. QUORUM); /* one of the others stands for all of them */
            heard[to * VALIDATORS + from] = head[from];
            choose(to);
            assert(to >= QUORUM || head[to] == A);
            from = 0;
            to = 0
        }
    od
}
