using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary><c>chronik acl check</c>: says whether a user may do something, and by which rule.</summary>
internal static class AclCheckCommand
{
    public static Command Create(Runner run)
    {
        Argument<string> user = new("USER") { Description = "A user's name" };
        AclOptions options = new();
        Command command = new("check", "Says whether a user may do something, and why. The exit code is 1 if not.") { user };
        run.SetAction(options.AddTo(command, hasPrefix: false), async session =>
        {
            AclSelection selection = options.Read(session);
            selection.RequireComplete("acl check");
            Principal principal = Principal.OfUser(UserNames.Read(session.Get(user)));
            AclVerdict verdict = await JudgeAsync(session.Cluster, principal, selection);
            session.PrintResult(verdict, AccessJson.Default.AclVerdict, TableOf);
            if (!session.IsJson) Explain(session, verdict);
            if (verdict.Allowed) return;
            string lines = string.Concat(verdict.Advice.Select(line => $"\n  {TerminalText.Escape(line)}"));
            string advice = session.IsJson || lines.Length == 0 ? string.Empty : $" To allow it:{lines}";
            throw new CommandException($"the ACLs refuse {principal.Name}.{advice}");
        });
        return command;
    }

    /// <summary>A check with the rules and settings that a broker has shown.</summary>
    public static AclCheck CheckOf(IEnumerable<AclRule> rules, AclSettings settings, Security.Client client) =>
        new(AuthorizerOf(settings), rules.Distinct().Aggregate(AclTable.Empty, (table, rule) => table.Add(rule)), client);

    private static Authorizer AuthorizerOf(AclSettings settings) =>
        new(Authorizer.ParseSuperUsers(settings.SuperUsers ?? string.Empty), settings.AllowsUnprotected == true);

    private static async Task<AclVerdict> JudgeAsync(KafkaCluster cluster, Principal principal, AclSelection selection)
    {
        AclNeed[] needs = [.. selection.Targets.SelectMany(target => NeedsOn(target, selection))];
        if (await RulesAsync(cluster) is not { } rules)
        {
            AccessVerdict unrestricted = AccessVerdict.WithAclsOff(needs);
            PermissionRow[] openRows =
                [.. unrestricted.Permissions.Select(permission => RowOf(permission, []) with { Reason = "ACLs are off" })];
            return new AclVerdict(principal.Text, unrestricted.IsAllowed, openRows, [], []);
        }

        AclSettings settings = await AclSettings.ReadAsync(cluster);
        Security.Client client = new(principal, selection.Host ?? AclRule.AnyName);
        AclCheck check = CheckOf(rules, settings, client);
        string[] topicsToCreate = DeliveryCheck.CreatedBy(needs);
        // Schedules and dead letters are delivered to other topics, so the check needs those targets too.
        DeliveryLinks links = await DeliveryLinks.ReadAsync(cluster, DeliveryCheck.SourcesOf(needs), topicsToCreate);
        AccessVerdict verdict = AccessVerdict.Decide(check, needs, links.Targets);

        // An obstacle is a reason for a refusal other than the ACLs, and its text says what to do. The advice covers only the rest.
        AclNeed[] refused = [.. verdict.Refused.Where(permission => permission.Obstacle is null).Select(permission => permission.Need)];
        List<string> notes = [.. verdict.Caveats, .. verdict.DeliveryNotes];
        if (links.Warning is not null) notes.Add(links.Warning);
        if (await UserNames.WarningAsync(cluster, principal.Name) is { } warning) notes.Add(warning);
        if (selection.LacksGroup) notes.Add("a consumer in a group also needs Read on it; --group checks that");
        if (selection.Host is null && verdict.HostsThatDiffer.Length > 0)
            notes.Add($"the answer is different from {string.Join(", ", verdict.HostsThatDiffer)}; --host names the client's address");
        if (refused.Length > 0) notes.AddRange(HiddenSettingNotes(settings, check, refused));
        AclNearMisses nearMisses = new(rules, client);
        PermissionRow[] rows = [.. verdict.Permissions.Select(permission => RowOf(permission, nearMisses.Of(permission.Need)))];
        string[] advice = [.. AclAdvice.For(principal, selection, refused, check)];
        return new AclVerdict(principal.Text, verdict.IsAllowed, rows, advice, notes);
    }

    /// <summary>Returns null if ACLs are off.</summary>
    private static async Task<IReadOnlyList<AclRule>?> RulesAsync(KafkaCluster cluster)
    {
        try
        {
            return await AclChanges.ListAsync(cluster);
        }
        catch (ClientException e) when (e.Error == KafkaError.SecurityDisabled)
        {
            return null;
        }
    }

    /// <summary>The permissions to check on a resource: those that --producer or --consumer needs, and those of --operation.</summary>
    private static IEnumerable<AclNeed> NeedsOn(AclTarget target, AclSelection selection) =>
        selection.RoleOperationsFor(target.Type).Where(AclSets.IsNeeded)
            .Union(selection.Operations.SelectMany(one => one == AclOperation.All ? AclOperations.AllOn(target.Type) : [one]))
            .Select(operation => new AclNeed(operation, target.Type, target.Name));

    /// <summary>The settings that could still allow what the rules refuse.</summary>
    private static IEnumerable<string> HiddenSettingNotes(AclSettings settings, AclCheck check, AclNeed[] refused)
    {
        if (settings.SuperUsers is null)
            yield return $"the broker does not show you {AclSettings.SuperUsersKey}; a super user may do everything";
        AclCheck unrestricted = check with { Authorizer = AuthorizerOf(settings with { AllowsUnprotected = true }) };
        if (settings.AllowsUnprotected is null && check.DiffersFrom(unrestricted, refused))
            yield return $"the broker does not show you {AclSettings.UnprotectedKey}; if true, resources without ACLs are open";
        // Unless authorizer.class.name is set, chronik.kafka.acls decides. No request shows if it is "on", or "log", which only logs.
        if (!settings.NamesAuthorizer)
            yield return "the broker does not show whether it has chronik.kafka.acls = log; then it only logs refusals";
    }

    private static PermissionRow RowOf(PermissionVerdict permission, IEnumerable<AclRule> nearMisses)
    {
        (AclNeed need, AclDecision decision, string? obstacle) = permission;
        AclRow? rule = decision.Rule is null ? null : AclRows.Of(decision.Rule);
        string reason = obstacle ?? decision.Reason switch
        {
            AclReason.Rule => rule!.Line,
            AclReason.SuperUser => $"the user is in {AclSettings.SuperUsersKey}",
            AclReason.Unprotected => $"no ACL covers it, and {AclSettings.UnprotectedKey} is true",
            _ => "no ACL allows it",
        };
        bool lacksRule = obstacle is null && decision.Reason == AclReason.NoRule;
        AclRow[] near = lacksRule ? [.. nearMisses.Select(AclRows.Of)] : [];
        return new PermissionRow($"{need.Operation}", need.Type.Word(), need.Name, decision.IsAllowed, reason, rule, near);
    }

    private static Table TableOf(AclVerdict verdict)
    {
        Table table = new("OPERATION", "RESOURCE", "NAME", "ANSWER", "REASON");
        foreach (PermissionRow row in verdict.Permissions)
            table.Add(row.Operation, row.Resource, row.Name, row.Allowed ? "allowed" : "refused", row.Reason);
        return table;
    }

    private static void Explain(Session session, AclVerdict verdict)
    {
        session.Terminal.Text.Flush();
        string[] near =
            [.. verdict.Permissions.SelectMany(row => row.NearMisses).Distinct().Select(rule => $"\n  {TerminalText.Escape(rule.Line)}")];
        if (near.Length > 0) session.PrintNote($"these ACLs come close:{string.Concat(near)}");
        foreach (string note in verdict.Notes) session.PrintNote($"note: {TerminalText.Escape(note)}");
    }
}
