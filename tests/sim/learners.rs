//! Membership changes beside a distant learner.

use otterkeeper_core::scenario::play;

#[test]
fn a_distant_learner_does_not_block_the_promotion_of_another_member() {
    let script = "nodes 5 voters 3 seed 1 election 200ms+200ms clients 2 workload 50 writes 1000
        campaign 1
        until leader 1
        run 1s
        delay 1->4 150ms..150ms
        delay 4->1 150ms..150ms
        members 1 to 1,2,3 learners 4
        run 10s
        members 1 to 1,2,3,5 learners 4
        run 5s
        expect voters 1 = 1,2,3,5";
    play(script).expect("member 5 becomes a voter");
}
