-- One load for wrk. ACTION is put, get (consistent), get-any (eventually consistent) or mix (half puts, half consistent
-- gets). Each thread talks to one node. The options are environment variables. HEAD has an SDK's headers, with the gaps that
-- sdk-request.ts describes. The value of a put begins with its invocation id, so that each put changes its item. With VALUES, it also
-- has the attributes a, b and c, which have that many different values.
--
-- ACTION transact puts ITEMS items in a transaction. The file SHARDS has a line of keys for each shard, two shards for each
-- group. SPREAD says where the items are: in one shard, in one group, across groups, or (hot) anywhere with one in common.
local random, format = math.random, string.format

local action = os.getenv("ACTION")
local keys = tonumber(os.getenv("KEYS"))
local size = tonumber(os.getenv("SIZE"))
local values = tonumber(os.getenv("VALUES"))
local items = tonumber(os.getenv("ITEMS"))
local spread = os.getenv("SPREAD")
local shards = {}

local ID_LENGTH = 36
local filler = string.rep("x", size - ID_LENGTH)
local of_table = '{"TableName":"' .. os.getenv("TABLE") .. '",'
local to_operation, to_length, to_id, to_hash, to_signature, to_body =
  os.getenv("HEAD"):match("^(.-)|(.-)|(.-)|(.-)|(.-)|(.*)$")

dofile(os.getenv("COMMON"))

local function new_id()
  return format("%08x-%04x-4%03x-a%03x-%06x%06x",
    random(0, 0x7fffffff), random(0, 0xffff), random(0, 0xfff), random(0, 0xfff), random(0, 0xffffff), random(0, 0xffffff))
end

-- A chain of concatenations makes a single string.
local function call(operation, id, body)
  local digits = id:sub(1, 8)
  return to_operation .. operation .. to_length .. #body .. to_id .. id .. to_hash .. digits .. to_signature .. digits .. to_body .. body
end

local function put_of(key, id, others)
  return of_table .. '"Item":{"pk":{"S":"key-' .. key .. '"}' .. others .. ',"v":{"S":"' .. id:sub(1, size) .. filler .. '"}}}'
end

-- The shard of item i of a transaction that begins in the shard first, both counted from 0.
local function shard_of(first, i)
  if spread == "shard" then return first end
  if spread == "group" then return first - first % 2 + i % 2 end
  return (first + 2 * i) % #shards
end

local function transaction(id)
  local first = random(0, #shards - 1)
  local offset = random(0, keys)
  local puts = {}
  for i = 0, items - 1 do
    local shard = shards[shard_of(first, i) + 1]
    local key = (spread == "hot" and i == 0) and "hot" or shard[(offset + i) % #shard + 1]
    puts[i + 1] = '{"Put":' .. put_of(key, id, "") .. '}'
  end
  return call("TransactWriteItems", id, '{"ClientRequestToken":"' .. new_id() .. '","TransactItems":[' .. table.concat(puts, ",") .. ']}')
end

function init()
  if action == "transact" then
    for line in io.lines(os.getenv("SHARDS")) do
      local shard = {}
      for key in string.gmatch(line, "%d+") do shard[#shard + 1] = tonumber(key) end
      shards[#shards + 1] = shard
    end
  end
  -- Each load has a seed of its own. A write with an earlier id would be taken for a retry, and would not be carried out.
  math.randomseed(tonumber(os.getenv("SEED")) + thread_number)
end

local function indexed(name)
  return ',"' .. name .. '":{"S":"value-' .. random(1, values) .. '"}'
end

function request()
  local id = new_id()
  if action == "transact" then return transaction(id) end
  local key = random(0, keys - 1)
  if action == "put" or (action == "mix" and random(0, 1) == 0) then
    return call("PutItem", id, put_of(key, id, values and indexed("a") .. indexed("b") .. indexed("c") or ""))
  end
  local ending = action == "get-any" and '"}}}' or '"}},"ConsistentRead":true}'
  return call("GetItem", id, of_table .. '"Key":{"pk":{"S":"key-' .. key .. ending)
end
