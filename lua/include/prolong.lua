-- Lets a key live for at least `ttlMs` from now, and returns its TTL. The key's life is never
-- shortened, because a request that arrives late must not undo a longer extension. (`PEXPIRE ...
-- GT` needs Redis 7, and would leave a new key without a TTL.)
--
-- The function writes even if the TTL stays the same. Callers rely on that write for two reasons:
-- replicas can only confirm a request that has written something, and a server that is out of
-- memory allows SET and ZADD only in a script that has already written.
--
-- Time does not stand still in a script: up to Redis 7.0, PEXPIRE deletes the key at once if the
-- TTL passes during the command, which happens with a TTL of 1 ms. So a script never shortens a TTL
-- in order to set it back, and gives a key its TTL after the last write that could create the key.
local function prolong(key, ttlMs)
  local remainingMs = redis.call('PTTL', key)
  local isLonger = remainingMs > tonumber(ttlMs)
  redis.call('PEXPIRE', key, isLonger and remainingMs or ttlMs)
  return isLonger and remainingMs or ttlMs
end
