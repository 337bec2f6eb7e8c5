using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Creates and deletes users, replaces their passwords, and says what each change does.</summary>
internal static class UserChangesApi
{
    public static async Task<Change> CreateAsync(ApiCall call, UserPassword request)
    {
        string user = Admit(call, request);
        if (user == AclRule.AnyName) throw ApiException.BadRequest("in ACLs, * stands for everybody, so no user can have this name");
        if (AccessFacts.HasPassword(call, user))
            throw new ApiException(StatusCodes.Status409Conflict, $"{user}: this user exists already.", KafkaError.DuplicateResource);
        Change change = new($"Create the user {user}.", call.CommandAbout(["user", "create"], user, []))
        {
            Warnings = [.. new[] { PermissionsOfNew(call, user), AccessFacts.UncheckedWarning(call) }.OfType<string>()],
        };
        if (!call.IsDry) await ConsolePasswords.SetAsync(call, user, request.Password!);
        return change;
    }

    public static async Task<Change> ReplacePasswordAsync(ApiCall call, UserPassword request)
    {
        string user = Existing(call, Admit(call, request));
        List<string> warnings = ["Open connections go on. Clients with the old password fail when they connect again."];
        if (IsCaller(call, user)) warnings.Add("This is your own password. The browser will ask for the new one.");
        if (!call.IsDry) await ConsolePasswords.SetAsync(call, user, request.Password!);
        return new Change($"Give {user} a new password.", call.CommandAbout(["user", "password"], user, [])) { Warnings = warnings };
    }

    public static async Task<Change> DeleteAsync(ApiCall call)
    {
        call.Require(AclOperation.Alter, AclResource.Cluster);
        string user = Existing(call, AclSets.NameOf(call.RequiredText("name")));
        Change change = new($"Delete the user {user}. It can no longer log in.", call.CommandAbout(["user", "delete"], user, []))
        {
            Warnings = [.. WarningsOfDeleting(call, user)],
        };
        if (!call.IsDry) await UserChanges.DeleteAsync(call.Cluster, user);
        return change;
    }

    /// <summary>Checks a request with a password, and returns the user's name.</summary>
    private static string Admit(ApiCall call, UserPassword request)
    {
        call.Require(AclOperation.Alter, AclResource.Cluster);
        if (ConsolePasswords.RefusalOf(call.Context, call.Api.Host.Endpoints) is { } refusal)
            throw new ApiException(StatusCodes.Status403Forbidden, refusal, KafkaError.PolicyViolation);
        bool hasPassword = request.Password is null ? call.IsDry : request.Password.Length > 0;
        if (!hasPassword) throw ApiException.BadRequest("password is missing or empty");
        return AccessInput.RequireValidName("name", AclSets.NameOf(request.Name));
    }

    private static string Existing(ApiCall call, string user) => AccessFacts.HasPassword(call, user)
        ? user
        : throw new ApiException(StatusCodes.Status404NotFound, UserChanges.Missing(user).Message, KafkaError.ResourceNotFound);

    private static bool IsCaller(ApiCall call, string user) => call.Caller.Client.Principal == Principal.OfUser(user);

    private static string? PermissionsOfNew(ApiCall call, string user)
    {
        if (AccessFacts.IsKnownSuperUser(call, user)) return $"{user} is in super.users, so it may do everything.";
        int rules = AccessFacts.RuleCount(call, user);
        if (rules > 0) return $"{user} gets the {Words.Count(rules, "ACL")} that this name has already.";
        return call.Api.Host.Access.Mode == AccessMode.On ? $"{user} has no ACLs yet. Add some to let it produce or consume." : null;
    }

    private static IEnumerable<string> WarningsOfDeleting(ApiCall call, string user)
    {
        SecurityImage security = call.Metadata.Security;
        if (IsCaller(call, user)) yield return "You lock yourself out: this is your own user.";
        if (AccessFacts.IsKnownSuperUser(call, user))
            yield return $"{user} is a super user. With ACLs on, a node does not start while no super user can log in.";
        yield return call.Api.Host.Access.Mode == AccessMode.On
            ? "Its open connections go on. To stop them, add ACLs that deny it everything."
            : "Its open connections go on until the nodes restart.";
        if (AccessFacts.RuleCount(call, user) is > 0 and int rules)
            yield return $"The name keeps its {Words.Count(rules, "ACL")}. A later user of this name gets the same permissions.";
        if (security.Tokens.Values.Any(token => token.Owner == Principal.OfUser(user).Text))
            yield return "Its delegation tokens work until they expire. The command chronik token expire ends them.";
    }
}
