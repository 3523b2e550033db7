-- Read what the server of a key says about itself. twemproxy closes the connection at the command
-- INFO, but passes a script on.
--
-- KEYS[1]  the key by which a proxy chooses the server; it is not touched
-- Returns  the text of INFO
local _ = KEYS[1]

return redis.call('INFO', 'all')
