package quorum

import "context"

// Call runs ask concurrently for voters 0 to n-1, and returns as soon as need of them have voted
// Yes or that has become impossible. If ctx is done first, the decision is [Lost] and the voters
// that have not voted are [Late].
//
// Call neither waits for nor cancels the remaining voters. ask receives ctx itself and should
// return when ctx is done; an ask that never returns leaks its goroutine.
//
// Each answer is delivered exactly once: in the returned ballots or, if it arrives after the
// decision, to late, which runs in the voter's goroutine. If late is nil, such answers are
// discarded. Call panics, before calling ask, under the same conditions as [NewTally].
func Call[A any](
	ctx context.Context,
	n, need int,
	ask func(ctx context.Context, i int) (A, Vote),
	late func(i int, a A, v Vote),
) (Decision, []Ballot[A]) {
	round := NewRound[A](n, need)
	for i := range n {
		go func() {
			a, v := ask(ctx, i)
			if !round.Answer(i, v, a) && late != nil {
				late(i, a, v)
			}
		}()
	}
	select {
	case <-round.Decided():
	case <-ctx.Done():
		round.Close()
	}
	d, _, ballots := round.Result()
	return d, ballots
}
