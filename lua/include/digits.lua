-- Returns a whole number as a text. Redis itself would take longer to convert a number in a
-- command, and would write a large one as 1e+15.
local function digits(number) return string.format('%d', number) end
