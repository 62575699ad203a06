# A long-lived client for a set in Redis. It reads one operation from each line, and prints its result.
import json, os, socket, sys

def call(server, command):
    server.write(f"{command}\r\n".encode())
    server.flush()
    return read_reply(server)

def read_reply(server):
    line = server.readline().decode()
    if not line.endswith("\n") or line[0] == "-":
        raise OSError(line.strip() or "the connection was closed")
    if line[0] == "*":
        return [read_reply(server) for _ in range(int(line[1:]))]
    return read_reply(server) if line[0] == "$" else line.strip()

address = (os.getenv("HOST", "redis"), int(os.getenv("PORT", 6379)))
server = None
for line in sys.stdin:
    op = json.loads(line)
    try:
        op["type"] = "fail"  # Without a connection, the operation has no effect.
        server = server or socket.create_connection(address, timeout=3).makefile("rwb")
        op["type"] = "info"  # From here on, it may have one.
        if op["f"] == "add":
            call(server, f"SADD values {op['value']}")
        else:
            op["value"] = call(server, "SMEMBERS values")
        op["type"] = "ok"
    except OSError as error:
        op["error"], server = str(error), None
    print(json.dumps(op), flush=True)
