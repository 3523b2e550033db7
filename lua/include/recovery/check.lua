-- Ends the script, before it has changed anything, unless the locker expects this master. A script
-- needs this only if its last argument lacks the Lua address of the master.
--
-- @include recovery/expected
-- @lazy
local wrongMaster = refusalUnless(ARGV[#ARGV])
if wrongMaster then return wrongMaster end
