-- Ends the script, before it has changed anything, unless the locker expects this master.
--
-- The last argument names the expected masters. `tostring(redis)` is an address in the memory of
-- this server process. A locker that names that address has identified this very process, so the
-- usual call needs no INFO.
if not string.find(ARGV[#ARGV], tostring(redis), 1, true) then
  -- @include recovery/expected
  -- @lazy
  local wrongMaster = refusalUnless(ARGV[#ARGV])
  if wrongMaster then return wrongMaster end
end
