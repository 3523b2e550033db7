-- Do nothing, so that only a refusal of the keys, by an ACL or by a proxy, makes this script fail.
--
-- KEYS     the keys to name; they are not touched
-- Returns  how many keys there are
return #KEYS
