-- A load for wrk from requests that were made before, since Lua cannot sign them. Thread N sends those of the file REQUESTS-N in their
-- order, and starts again at its end. A line with its length stands before each request.
dofile(os.getenv("COMMON"))

local file

function init()
  file = assert(io.open(os.getenv("REQUESTS") .. "-" .. thread_number, "rb"))
end

function request()
  local length = file:read("*l")
  if not length then
    file:seek("set")
    length = file:read("*l")
  end
  return file:read(tonumber(length))
end
