-- The constructors of `tables.rs`. Scripts cannot reach them.
local function list(...)
  return {...}
end

-- Sets up to `BATCH_FIELDS` fields in order. A loop would need a table of the arguments, or a call for each.
local function fill(table, k1, v1, k2, v2, k3, v3, k4, v4, k5, v5, k6, v6, k7, v7, k8, v8)
  table = table or {}
  if k1 then table[k1] = v1 else return table end
  if k2 then table[k2] = v2 else return table end
  if k3 then table[k3] = v3 else return table end
  if k4 then table[k4] = v4 else return table end
  if k5 then table[k5] = v5 else return table end
  if k6 then table[k6] = v6 else return table end
  if k7 then table[k7] = v7 else return table end
  if k8 then table[k8] = v8 end
  return table
end

return list, fill
