-- Returns a whole number as a text. Redis itself would take longer to convert a number in a
-- command. The format `%.0f` is slow too, and on a 32-bit server `%d` ends at 2^31, so a large
-- number is written in two parts.
local function digits(number)
  if number < 1e9 then return string.format('%d', number) end
  local low = number % 1e9
  return string.format('%d%09d', (number - low) / 1e9, low)
end
