-- wrk: prepared requests, one after the other. When a thread's share is used up, it stops or begins again.
-- Arguments: the file that holds them, each followed by a zero byte; the number of wrk's threads; "once" or "again";
-- optionally the milliseconds that a connection pauses before each request.
-- What is sent in the first half second does not count for the rate: the connections are made then.
local ffi = require("ffi")
ffi.cdef [[
    typedef struct { long seconds, nanoseconds; } clock_reading;
    int clock_gettime(int clock, clock_reading *reading);
]]

local WARM_MICROSECONDS = 500000
local reading = ffi.new("clock_reading")
local threads = {}

local function microseconds()
    ffi.C.clock_gettime(1, reading) -- CLOCK_MONOTONIC
    return tonumber(reading.seconds) * 1e6 + tonumber(reading.nanoseconds) / 1e3
end

function setup(thread)
    thread:set("place", #threads)
    table.insert(threads, thread)
end

function init(arguments)
    all = assert(io.open(arguments[1], "rb")):read("*a")
    stride = tonumber(arguments[2])
    again = arguments[3] == "again"
    if arguments[4] then
        delay = function() return tonumber(arguments[4]) end
    end
    -- Offsets, not strings: LuaJIT keeps all strings in one hash table, where similar long ones collide.
    ends, count = {[0] = 0}, 0
    while ends[count] < #all do
        ends[count + 1] = all:find("\0", ends[count] + 1, true)
        count = count + 1
    end
    opening = all:sub(1, ends[1] - 1)
    place = place or 0 -- unset only in the state that wrk uses to look at the script
    first = place
    counted = 0
end

function request()
    if place >= count and not again then
        wrk.thread:stop()
        return opening
    end
    last = microseconds()
    began = began or last
    if last - began >= WARM_MICROSECONDS then
        since = since or last
        counted = counted + 1
    end
    if count == 1 then
        return opening
    end
    local text = all:sub(ends[place] + 1, ends[place + 1] - 1)
    place = place + stride
    if place >= count and again then
        place = first
    end
    return text
end

function done(summary, latency)
    local errors = summary.errors
    local rate, busy = 0, 0
    for _, thread in ipairs(threads) do
        local since, last = thread:get("since"), thread:get("last")
        if since and last > since then
            rate = rate + thread:get("counted") / (last - since) * 1e6
        end
        busy = math.max(busy, last - thread:get("began"))
    end
    io.write(string.format(
        'RESULT {"rate": %f, "count": %d, "busy_microseconds": %d, "refused": %d, "broken": %d, "p50": %d, "p99": %d, "max": %d}\n',
        rate, summary.requests, busy, errors.status, errors.connect + errors.read + errors.write + errors.timeout,
        latency:percentile(50), latency:percentile(99), latency.max))
end
