using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Asks the leader how far the log is committed, and answers once that much is applied here. One request is open at a time: a new one
/// replaces the earlier one, which gets no answer.
/// </summary>
internal sealed class ReadIndex(GroupContext group, IStepper raft)
{
    private Action<bool>? _answer; // Null while no request is open.
    private ulong _requestId;
    private LogIndex? _mustApply; // Null until the core has answered.

    public void Ask(Action<bool> answer)
    {
        _answer = answer;
        _mustApply = null;
        raft.Step(RaftInput.ReadIndex(++_requestId));
    }

    /// <summary>Called after each step.</summary>
    public void AfterStep(RaftEffects effects)
    {
        if (_answer is null) return;
        foreach (ReadGrant grant in effects.ReadsGranted)
            if (grant.Id == _requestId)
                _mustApply = grant.Index;
        bool isApplied = _mustApply <= group.Core.AppliedIndex;
        if (effects.ReadsRefused.Contains(_requestId)) Answer(isCurrent: false);
        else if (isApplied || (_mustApply.HasValue && group.Has(ReplicaFault.ReadBeforeApplied))) Answer(isCurrent: true);
    }

    private void Answer(bool isCurrent)
    {
        Action<bool> answer = _answer!;
        _answer = null;
        answer(isCurrent);
    }
}
