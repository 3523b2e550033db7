-- Whether a string is valid UTF-8.
local function isUtf8(text)
  if not string.find(text, '[\128-\255]') then return true end
  -- The valid sequences of two, three and four bytes, which clients decode without a loss.
  local sequences = {
    '[\194-\223][\128-\191]',
    '\224[\160-\191][\128-\191]',
    '\237[\128-\159][\128-\191]',
    '[\225-\236\238\239][\128-\191][\128-\191]',
    '\240[\144-\191][\128-\191][\128-\191]',
    '\244[\128-\143][\128-\191][\128-\191]',
    '[\241-\243][\128-\191][\128-\191][\128-\191]',
  }
  for _, sequence in ipairs(sequences) do text = string.gsub(text, sequence, ' ') end
  return not string.find(text, '[\128-\255]')
end

-- Returns the value of a lock as text that a client can show and send back. Another program may
-- have stored bytes that are not UTF-8. In such a value, each byte that is not printable becomes
-- `\x` and two hexadecimal digits, as redis-cli shows it.
local function printable(value)
  if isUtf8(value) then return value end
  local function escape(byte) return string.format('\\x%02x', string.byte(byte)) end
  return (string.gsub(value, '[^\32-\126]', escape))
end
