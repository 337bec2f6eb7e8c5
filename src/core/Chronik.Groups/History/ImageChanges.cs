using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Finds out why the epoch of a consumer, share or streams group has risen.</summary>
internal static class ImageChanges
{
    /// <param name="inputs">The inputs that led from one image to the other.</param>
    public static List<RebalanceEvent> Between<TImage, TMember>(
        TImage before, GroupDecision<TImage> decision, IReadOnlyList<GroupInput> inputs)
        where TImage : GroupImage<TImage, TMember>, new()
        where TMember : ImageMember
    {
        TImage after = decision.Image;
        List<RebalanceEvent> changes = [];
        if (after.Epoch == before.Epoch) return changes;
        Dictionary<string, string> expiries = [];
        Dictionary<string, string?> reasons = [];
        foreach (GroupInput input in inputs)
        {
            if (input is { Call: null, Result: null }) expiries[input.TimerKey.MemberId] = CauseOf(input.TimerKey.Kind);
            if (input.Request is JoinGroupRequest join) reasons[input.MemberId] = join.Reason;
            if (input.Request is LeaveGroupRequest leave) leave.Members.ForEach(member => reasons[member.MemberId] = member.Reason);
        }

        foreach (TMember member in ChangedIn(before).Where(member => !after.Members.ContainsKey(member.Id)))
            Add(expiries.GetValueOrDefault(member.Id, RebalanceCause.Left), member);
        foreach (TMember member in ChangedIn(after))
        {
            if (!before.Members.TryGetValue(member.Id, out TMember? known)) Add(RebalanceCause.Joined, member);
            else if (!member.HasSubscriptionOf(known)) Add(RebalanceCause.SubscriptionChanged, member);
        }

        if (changes.Count == 0 && after.TopicsHash != before.TopicsHash) changes.Add(new RebalanceEvent(RebalanceCause.TopicsChanged));
        return changes;

        IEnumerable<TMember> ChangedIn(TImage image) => decision.Changed.Select(image.Members.GetValueOrDefault).OfType<TMember>();

        void Add(string cause, TMember member) => changes.Add(RebalanceEvent.Of(cause, member, reasons.GetValueOrDefault(member.Id)));
    }

    private static string CauseOf(GroupTimerKind timer) =>
        timer == GroupTimerKind.Session ? RebalanceCause.SessionExpired : RebalanceCause.Missed;
}
