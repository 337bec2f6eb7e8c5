using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>The problems of the groups that need attention.</summary>
internal static class GroupProblems
{
    public static IEnumerable<Problem> Of(GroupAttention? attention) => (attention?.Worst ?? []).Select(Of);

    private static Problem Of(GroupReport group)
    {
        string name = group.Id.Length > 0 ? group.Id : "(empty id)";
        return new(
            ProblemKinds.Group, $"group {name}", group.Condition == LagCondition.Stuck ? Problem.Bad : Problem.Warn,
            $"The group {name} is {StateOf(group)}. {group.Reason}",
            group.Command ?? ShellCommand.LineWithName(["group", "describe"], group.Id))
        {
            Advice = group.Advice,
            Page = Problem.PageOf("groups", group.Id),
        };
    }

    private static string StateOf(GroupReport group)
    {
        string condition = $"{group.Condition}".ToLowerInvariant();
        if (group.BehindSeconds is not (> 0 and { } seconds)) return condition;
        string behind = $"{Words.Duration(TimeSpan.FromSeconds(seconds))} behind";
        return group.Condition == LagCondition.Behind ? behind : $"{condition}, {behind}";
    }
}
