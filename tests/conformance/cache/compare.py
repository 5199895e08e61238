"""Sends the same random commands to Redis 7.4 and to the cache, in RESP2 and RESP3: `compare.py SERVER [SEED...]`.

All replies must be equal byte for byte, except for the order of those in `UNORDERED`, and for `VARYING`. commands.txt has the patterns of the
commands. TRINE_BIN is the server's binary. `python/run --prepare` installs the client library into python/.venv.
`reference-server` installs SERVER and prints its path.
"""

import pathlib
import random
import re
import socket
import sys
import tempfile

from exchange import FAR, start_ours, start_theirs, stop

COMMANDS = 2000
# Redis returns these elements in the order of a hash table with a random seed.
UNORDERED = {"KEYS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "HGETALL", "HKEYS", "HVALS", "COMMAND"}
# Parts of replies about streams that depend on the clock or on the layout of memory.
VARYING = re.compile(rb"(?:idle|inactive|-time|radix-tree-\w+)\r\n:\d+|:\d+(?=\r\n:)")
# The digits of MEMORY STATS. Its names and types remain.
MEASURED = re.compile(rb"-?\d[-+.e\d]*")
# Share of the commands that get a key of another type, and of those that get a wrong argument.
WRONG_TYPE, WRONG_ARGUMENT = 0.05, 0.1
TYPES = ("string", "list", "set", "zset", "hash", "counters", "places", "stream")
VALUES = {
    "word": ["a", "b", "c", "d", "e", "7", "-3", "", "x" * 70],
    "index": ["0", "1", "2", "5", "-1", "-2", "-100", "100"],
    "count": ["0", "1", "2", "3", "10"],
    "integer": ["0", "1", "-1", "42", "9223372036854775807", "-9223372036854775808"],
    "score": ["0", "1", "1.5", "-2.25", "0.1", "19.99", "1e-7", "1e10", "1e20", "inf", "-inf"],
    "float": ["1", "1.5", "-2.25", "0.1", "3e3"],
    "bound": ["-inf", "+inf", "0", "(1", "1.5", "(0.1"],
    "longitude": ["13.361389", "15.087269", "-73.9733487", "0", "179.5", "-179.5"],
    "latitude": ["38.115556", "37.502669", "40.7648057", "0", "-84"],
    "length": ["0", "200", "5000", "1e5"],
    "time": [str(FAR), str(FAR + 1500), "1"],
    "id": [f"{ms}{sequence}" for ms in range(6) for sequence in ("", "-1")],
    "edge": ["-", "+", "0", "(1", "(3-1", "(0-0"],
    "group": ["g", "g", "g", "h"],
    "consumer": ["ann", "bob"],
    "wrong": ["", "nonsense", "-1", "1.5", "99999999999999999999"],
}


def draw(rng, patterns):
    """A command: `<list>` becomes a key, `<word>` a value, `A|B` one of the words, and `[A,B]` both words or none."""
    words = []
    for part in rng.choice(patterns):
        if part.startswith("[") and rng.random() < 0.5:
            continue
        for word in part.strip("[]").split(","):
            word = rng.choice(word.split("|"))
            name = word.strip("<>") if word.startswith("<") else None
            if name in (*TYPES, "key"):
                kind = rng.choice(TYPES) if name == "key" or rng.random() < WRONG_TYPE else name
                # Redis decodes a score that is no geohash differently on each processor.
                if {kind, name} == {"zset", "places"}:
                    kind = name
                word = f"{kind}{rng.randrange(3)}"
            elif name:
                word = rng.choice(VALUES[name])
            words.append(word)
    if rng.random() < WRONG_ARGUMENT:
        place = rng.randrange(1, len(words) + 1)
        words[place : place + 1] = rng.choice([[], [rng.choice(VALUES["wrong"])]])
    return words


class Connection:
    def __init__(self, client, protocol):
        self.stream = socket.create_connection(("127.0.0.1", client.connection_pool.connection_kwargs["port"]), 60).makefile("rwb")
        self.ask(["HELLO", str(protocol)])
        self.ask(["FLUSHALL"])
        self.ask(["CONFIG", "SET", "stream-node-max-entries", "2"])

    def ask(self, words):
        self.stream.write("".join([f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]).encode())
        self.stream.flush()
        return self.read(words[0])

    def read(self, command=None):
        """The bytes of one reply."""
        line = self.stream.readline()
        if line[:1] in b"$=" and int(line[1:]) >= 0:
            return line + self.stream.read(int(line[1:]) + 2)
        if line[:1] in b"*~%":
            size = 2 if line[:1] == b"%" or command == "HGETALL" else 1
            parts = [self.read() for _ in range(int(line[1:]) * (2 if line[:1] == b"%" else 1))]
            elements = [b"".join(parts[first : first + size]) for first in range(0, len(parts), size)]
            return line + b"".join(sorted(elements) if command in UNORDERED else elements)
        return line


def compare(ours, theirs, protocol, seed, prefix):
    """Returns whether all replies are equal. Ends at the first difference, because later ones could be its consequence."""
    lines = pathlib.Path(__file__).with_name("commands.txt").read_text().splitlines()
    patterns = [line.split() for line in lines if line[:1].isalpha() and line.startswith(prefix)]
    rng, names, errors = random.Random(seed), set(), 0
    ours, theirs = Connection(ours, protocol), Connection(theirs, protocol)
    for number in range(COMMANDS):
        words = draw(rng, patterns)
        found, expected = ours.ask(words), theirs.ask(words)
        if words[0].startswith("X"):
            found, expected = VARYING.sub(b"", found), VARYING.sub(b"", expected)
        if words[:2] == ["MEMORY", "STATS"]:
            found, expected = MEASURED.sub(b"", found), MEASURED.sub(b"", expected)
        if found != expected:
            print(f"RESP{protocol}, seed {seed}, command {number}: {words}\n  Redis: {expected}\n  cache: {found}")
            return False
        names.add(words[0])
        errors += expected.startswith(b"-")
    print(f"RESP{protocol}, seed {seed}: {COMMANDS} commands of {len(names)} kinds, {errors} errors, all replies equal")
    return True


def main(binary, *seeds):
    with tempfile.TemporaryDirectory() as scratch:
        trine, ours = start_ours(f"{scratch}/data", scratch)
        other, theirs = start_theirs(binary, scratch, scratch)
        try:
            version = theirs.info("server")["redis_version"]
            if not version.startswith("7.4."):
                sys.exit(f"{binary} is Redis {version}, but the reference is 7.4: use the path that `reference-server` prints")
            # Streams also get runs of their own, because their groups need many commands to fill.
            results = [compare(ours, theirs, protocol, int(seed), prefix) for prefix in ("", "X") for seed in seeds or [1] for protocol in (2, 3)]
        finally:
            stop(trine)
            stop(other)
    sys.exit(not all(results))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    main(*sys.argv[1:])
