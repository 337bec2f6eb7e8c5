using Chronik.Gateway.Access;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.WebConsole;
using Microsoft.AspNetCore.Http;

namespace Chronik.Server.Tests;

public sealed class HttpCommandLogTests
{
    [Theory]
    [InlineData("application/json", "status 200")]
    [InlineData(null, "it ended without an answer")]
    public void A_command_is_logged_as_accepted_only_if_its_route_has_answered(string? answerType, string result)
    {
        using StringWriter log = new();
        using LineLoggerProvider loggers = new(log, ChronikOptions.Load([]));
        DefaultHttpContext context = new() { Request = { Method = "POST", Path = "/cluster/restore" } };
        context.Response.ContentType = answerType;

        new HttpCommandLog(new AuditLog(loggers.CreateLogger(AuditLog.Category), TimeProvider.System)).AuditIfCommand(context);

        Assert.Contains($"sent the command POST /cluster/restore: {result}", log.ToString(), StringComparison.Ordinal);
    }
}
