-- I3: the lock is mine. The node has promised nothing to a later term, or to another term of the same epoch.
if lock ~= owner then
  if lock then return { 'refused', 'FENCING_ERROR', 'check', 'lock', 'holder', lock } end
  return { 'refused', 'FENCING_ERROR', 'check', 'lock' }
end
if writer_epoch < epoch or (writer_epoch == epoch and claimant ~= owner) then
  return { 'refused', 'FENCING_ERROR', 'check', 'epoch', 'epoch', string.format('%d', epoch) }
end
