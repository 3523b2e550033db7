-- @include fence/next-fence

-- Keeps a fencing counter for at least as long as its lock, because `inspect` reads the holder's
-- fencing token from the counter. `ttlMs` is at least twice the TTL of the lock, so the counter
-- needs no write until half of `ttlMs` is used up. A missing counter stays missing.
local function keepCounter(counter, ttlMs)
  if redis.call('PTTL', counter) < ttlMs / 2 and readCounter(counter) then
    redis.call('PEXPIRE', counter, ttlMs)
  end
end
