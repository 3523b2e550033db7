-- Ends the script, before it has changed anything, unless the locker expects this master. A script
-- includes this file only if its last argument lacks the Lua address of the master, so that most
-- calls create none of these functions.
--
-- @include recovery/expected
local wrongMaster = refusalUnless(ARGV[#ARGV])
if wrongMaster then return wrongMaster end
