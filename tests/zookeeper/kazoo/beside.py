"""A client of kazoo that does what it reads, one line at a time, and answers each with a word. Called by kazoo.rs:

    beside.py HOST

A line is a verb, the name of one of kazoo's recipes, and a path; after `acquire`, also how many seconds to wait.
"""

import sys

from kazoo.exceptions import LockTimeout

from secured import kazoo

def main(host):
    client = kazoo(hosts=host)
    client.start(timeout=30)
    locks = {}
    for line in sys.stdin:
        verb, recipe, path, *seconds = line.split()
        if verb == "acquire":
            locks[path] = getattr(client, recipe)(path)
            try:
                locks[path].acquire(timeout=float(seconds[0]))
                answer = "held"
            except LockTimeout:
                answer = "waits"
        elif verb == "release":
            locks.pop(path).release()
            answer = "free"
        else:
            party = getattr(client, recipe)(path, 2)
            party.enter()
            party.leave()
            answer = "left"
        print(answer, flush=True)
    client.stop()
    client.close()


if __name__ == "__main__":
    main(sys.argv[1])
