#!/usr/bin/env python3
"""A Millrace client in one file, with nothing but Python's standard library.

Written from docs/internals/protocol.md, in its words. It sends one request at a time; a fast client would not wait.

    python3 millrace.py produce ws://127.0.0.1:9092 greetings "hello" "hello again"
    python3 millrace.py consume ws://127.0.0.1:9092 greetings
"""

import base64
import gzip
import os
import random
import socket
import struct
import sys
import time
from urllib.parse import urlsplit

PRODUCE, FETCH, METADATA, HELLO, INIT_PRODUCER_ID = 0, 1, 3, 18, 22
# The codes that the page marks with "retry" or "refresh".
RETRIABLE = {5, 6, 7, 8, 9, 13, 14, 15, 16, 19, 20, 27, 41, 51, 56, 60, 70, 71, 74, 75, 78, 88, 89}
RETRIABLE |= {95, 100, 101, 103, 107, 111, 124, 1000, 1001, 1100, 1122}
DEADLINE_S = 120


class Closed(OSError):
    """The connection ended: what was asked on it may or may not have taken effect."""


class Refused(Exception):
    """The broker answered with an error: code and message."""


class WebSocket:
    """RFC 6455, as much of it as a client needs."""

    def __init__(self, url):
        address = urlsplit(url)
        self.socket = socket.create_connection((address.hostname, address.port or 80), 30)
        self.stream = self.socket.makefile("rb")
        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall(
            f"GET {address.path or '/'} HTTP/1.1\r\nHost: {address.netloc}\r\n"
            "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Key: {key}\r\nSec-WebSocket-Protocol: millrace.v1\r\n\r\n".encode()
        )
        status = self.stream.readline().decode().strip()
        while self.stream.readline().strip():
            pass
        if " 101 " not in status:
            raise Closed(f"no WebSocket: {status}")

    def send(self, payload, opcode=2):
        size = len(payload)
        extra = 0 if size < 126 else 2 if size < 65536 else 8
        head = bytes([128 | opcode, 128 | {0: size, 2: 126, 8: 127}[extra]])
        # A mask of four zeros leaves the payload as it is. Only browsers need a random one.
        self.socket.sendall(head + size.to_bytes(8, "big")[8 - extra :] + bytes(4) + payload)

    def receive(self):
        message = b""
        while True:
            first, size = self.read(2)
            if size > 125:
                size = int.from_bytes(self.read(2 if size == 126 else 8), "big")
            payload, opcode = self.read(size), first & 15
            if opcode == 8:
                raise Closed(f"closed: {int.from_bytes(payload[:2], 'big')} {payload[2:].decode()}")
            if opcode == 9:
                self.send(payload, 10)
            elif opcode < 8:
                message += payload
                if first & 128:
                    return message

    def read(self, size):
        data = self.stream.read(size)
        if len(data) < size:
            raise Closed("the connection broke")
        return data


def cbor(value):
    """RFC 8949, without what the protocol does not allow."""
    if value is None or isinstance(value, bool):
        return {None: b"\xf6", True: b"\xf5", False: b"\xf4"}[value]
    if isinstance(value, int):
        return cbor_head(0, value) if value >= 0 else cbor_head(1, -1 - value)
    if isinstance(value, bytes):
        return cbor_head(2, len(value)) + value
    if isinstance(value, str):
        return cbor_head(3, len(value.encode())) + value.encode()
    if isinstance(value, list):
        return cbor_head(4, len(value)) + b"".join(map(cbor, value))
    return cbor_head(5, len(value)) + b"".join(cbor(k) + cbor(v) for k, v in value.items())


def cbor_head(kind, number):
    if number < 24:
        return bytes([kind << 5 | number])
    power = next(power for power in range(4) if number < 256 ** (1 << power))
    return bytes([kind << 5 | 24 + power]) + number.to_bytes(1 << power, "big")


def from_cbor(data, at=0):
    """The item that begins at `at`, and where it ends."""
    kind, number, at = data[at] >> 5, data[at] & 31, at + 1
    if kind == 7:
        return {20: False, 21: True, 22: None}[number], at
    if number > 23:
        size = 1 << number - 24
        number, at = int.from_bytes(data[at : at + size], "big"), at + size
    if kind < 2:
        return (number if kind == 0 else -1 - number), at
    if kind < 4:
        part = data[at : at + number]
        return (part if kind == 2 else part.decode()), at + number
    items = []
    for _ in range(number * (kind - 3)):
        item, at = from_cbor(data, at)
        items.append(item)
    return (items if kind == 4 else dict(zip(items[::2], items[1::2]))), at


CRC_TABLE = list(range(256))
for _ in range(8):
    CRC_TABLE = [crc >> 1 ^ (0x82F63B78 if crc & 1 else 0) for crc in CRC_TABLE]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def varint(number):
    rest, out = (number * 2 if number >= 0 else number * -2 - 1), []
    while rest > 127:
        out.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*out, rest])


def from_varint(data, at):
    number = shift = 0
    while True:
        number |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 128:
            return (number >> 1) ^ -(number & 1), at


def encode_batch(records, timestamp, producer):
    """`records`: pairs of key and value. `producer`: id, epoch and base sequence."""
    body, count = b"", len(records)
    for delta, pair in enumerate(records):
        fields = (varint(-1) if part is None else varint(len(part)) + part for part in pair)
        record = b"\0" + varint(0) + varint(delta) + b"".join(fields) + varint(0)
        body += varint(len(record)) + record
    head = struct.pack("!hiqqqhii", 0, count - 1, timestamp, timestamp, *producer, count)
    return struct.pack("!qiibI", 0, len(head + body) + 9, -1, 2, crc32c(head + body)) + head + body


def decode_batches(data):
    """For each batch the offset behind it, and its records: offset, key, value."""
    while data:
        fields = struct.unpack_from("!qiibIhiqqqhii", data)
        base, length, _, _, crc, attributes, last, *_, count = fields
        batch, data = data[: length + 12], data[length + 12 :]
        if crc32c(batch[21:]) != crc:
            raise ValueError(f"the batch at offset {base} is damaged")
        # Python has gzip; the other codecs need a library, and fail here.
        body = gzip.decompress(batch[61:]) if attributes & 7 else batch[61:]
        is_control = attributes & 32
        yield base + last + 1, [] if is_control else list(decode_records(body, base, count))


def decode_records(body, base, count):
    at = 0
    for _ in range(count):
        length, at = from_varint(body, at)
        end, (_, at) = at + length, from_varint(body, at + 1)
        delta, at = from_varint(body, at)
        key_size, at = from_varint(body, at)
        key, at = body[at : at + key_size] if key_size >= 0 else None, at + max(key_size, 0)
        size, at = from_varint(body, at)
        yield base + delta, key, body[at : at + size] if size >= 0 else None
        at = end


class Client:
    def __init__(self, url):
        self.urls, self.connections, self.topics = {None: url}, {}, {}
        self.correlation_id, self.producer, self.sequences = 0, None, {}

    def request(self, node, api, body, *records):
        """The answer's body and records. `node` None: any."""
        try:
            if node not in self.connections:
                self.connections[node] = WebSocket(self.urls[node])
                self.request(node, HELLO, {"software": "millrace.py", "softwareVersion": "1"})
            self.correlation_id += 1
            self.connections[node].send(cbor([api, 0, self.correlation_id, body, *records]))
            (_, code, body, *records), _ = from_cbor(self.connections[node].receive())
        except OSError:
            self.connections.pop(node, None)
            raise
        if code != 0:
            raise Refused(code, body.get("message"))
        return body, b"".join(records[:1])

    def topic(self, name):
        """Its id, and the leader of each partition."""
        if name not in self.topics:
            body, _ = self.request(None, METADATA, {"topics": [name]})
            self.urls.update({node: url for node, url, *_ in body["brokers"]})
            topic = body["topics"][0]
            if topic["errorCode"] != 0:
                raise Refused(topic["errorCode"], topic["errorMessage"])
            self.topics[name] = topic["topicId"], {each[0]: each[1] for each in topic["partitions"]}
        return self.topics[name]

    def until_done(self, attempt):
        """Repeats what may succeed later, after a backoff and with new metadata."""
        deadline, delay = time.monotonic() + DEADLINE_S, 0.1
        while True:
            try:
                return attempt()
            except (OSError, Refused) as error:
                is_final = isinstance(error, Refused) and error.args[0] not in RETRIABLE
                if is_final or time.monotonic() > deadline:
                    raise
            self.topics.clear()
            time.sleep(delay * random.uniform(0.5, 1))
            delay = min(delay * 2, 1)

    def produce(self, topic, partition, records):
        """Stores pairs of key and value, once. Returns the first one's offset."""
        timestamp = int(time.time() * 1000)

        def attempt():
            topic_id, leaders = self.topic(topic)
            if self.producer is None:
                body, _ = self.request(None, INIT_PRODUCER_ID, {})
                self.producer, self.sequences = (body["producerId"], body["producerEpoch"]), {}
            sequence = self.sequences.get((topic_id, partition), 0)
            batch = encode_batch(records, timestamp, (*self.producer, sequence))
            place = [topic_id, partition, len(batch)]
            request = {"acks": -1, "timeoutMs": 30000, "partitions": [place]}
            body, _ = self.request(leaders.get(partition), PRODUCE, request, batch)
            answer = body["partitions"][0]
            if answer[2] != 0:
                raise Refused(answer[2], answer[9])
            self.sequences[topic_id, partition] = (sequence + len(records)) % 2**31
            return answer[3]

        try:
            return self.until_done(attempt)
        except (OSError, Refused):
            self.producer = None  # Whether the numbers were used may be unknown.
            raise

    def consume(self, topic):
        """All records of a topic, and those to come: partition, offset, key, value."""
        positions = {}

        def fetch():
            topic_id, leaders = self.topic(topic)
            for node in set(leaders.values()):
                wanted = [
                    [topic_id, partition, positions.get(partition, 0), 1 << 20]
                    for partition, leader in leaders.items()
                    if leader == node
                ]
                random.shuffle(wanted)  # The first that has something gets the bytes.
                limits = {"maxWaitMs": 500, "minBytes": 1, "maxBytes": 1 << 20}
                body, data = self.request(node, FETCH, {**limits, "partitions": wanted})
                for answer in body["partitions"]:
                    if answer[2] != 0:
                        raise Refused(answer[2], answer[11])
                    records, data = data[: answer[6]], data[answer[6] :]
                    yield from ((answer[1], *batch) for batch in decode_batches(records))

        while True:
            for partition, next_offset, records in self.until_done(lambda: list(fetch())):
                start = positions.get(partition, 0)
                yield from ((partition, *record) for record in records if record[0] >= start)
                positions[partition] = next_offset


if __name__ == "__main__":
    command, url, name, *values = sys.argv[1:]
    client = Client(url)
    for value in values if command == "produce" else []:
        print(f"offset {client.produce(name, 0, [(None, value.encode())])}")
    for partition, offset, _, value in client.consume(name) if command == "consume" else []:
        print(f"{partition}/{offset}: {(value or b'').decode()}", flush=True)
