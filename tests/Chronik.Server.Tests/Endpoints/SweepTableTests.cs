using System.CommandLine;
using System.Text.RegularExpressions;
using Chronik.Architecture.Tests;
using Chronik.Cli;
using Chronik.Gateway.Handlers;
using Chronik.Http;

namespace Chronik.Server.Tests;

/// <summary>What has no benchmark can be slow unnoticed. So each interface needs a timed line in bench/sweep.</summary>
public sealed class SweepTableTests
{
    private const string Advice = "Add a line for each of these to bench/sweep:";

    /// <summary>The timed calls, without their marks.</summary>
    private static readonly string[] Calls =
    [
        .. from file in Repository.Files("bench/sweep", ".txt")
           from line in Repository.Lines(file)
           let timed = Regex.Match(line, "^(?:one|all) (?:(?!chronik )[a-z]+ )*(.*)")
           where timed.Success
           select timed.Groups[1].Value,
    ];

    [Fact]
    public void Each_Kafka_API_is_timed() => AssertTimed(
        from type in typeof(ApiHandler).Assembly.GetTypes()
        where type.IsSubclassOf(typeof(ApiHandler)) && !type.IsAbstract
        select type.Name[..^"Handler".Length]);

    [Fact]
    public void Each_route_is_timed() => AssertTimed(
        AllRoutes.OfHttpPort.Select(route => PatternOf(route, ""))
            .Concat(AllRoutes.OfRegistry.Select(route => PatternOf(route, "registry"))));

    [Fact]
    public void Each_command_is_timed()
    {
        using Terminal terminal = new(Stream.Null, Stream.Null, TextWriter.Null);
        Command root = CommandTree.Create(terminal);
        root.Add(new LocalCommand(TextWriter.Null, TextWriter.Null, new CommonOptions(terminal).Profiles).Create());
        AssertTimed([.. Leaves(root), $"chronik {BrokerCommand.TakeOver}"]);
    }

    /// <summary>Methods that return at once, such as those that only set an option, have nothing to time.</summary>
    [Theory]
    [InlineData("Chronik.Akka/Chronik.Client")]
    [InlineData("Chronik.Hosting")]
    [InlineData("Chronik.Journal")]
    [InlineData("Chronik.Testing")]
    public void Each_call_of_a_library_is_timed(string library) => AssertTimed(
        from type in Regex.Matches(
            Repository.Read($"tests/Chronik.Libraries.Tests/PublicApi/{library}.txt"), @" class (\w+).*?\n    \}", RegexOptions.Singleline)
        from method in Regex.Matches(type.Value, @"public (?:static )?\S*(?:Tasks\.Task|IAsyncEnumerable|Dsl\.|Actor\.Props).*? (\w+)[<(]")
        select $@"{type.Groups[1].Value}\.{method.Groups[1].Value}");

    private static void AssertTimed(IEnumerable<string> patterns)
    {
        Assert.NotEmpty(patterns);
        Repository.Empty(patterns.Distinct().Where(pattern => !Calls.Any(call => Regex.IsMatch(call, $"^{pattern}([ ?]|$)"))), Advice);
    }

    private static string PatternOf(HttpRoute route, string port) =>
        $"{(route.Method == HttpRoute.AnyMethod ? "GET" : route.Method)} {port}{Regex.Replace(route.Pattern, "{.*?}", "[^/ ?]+")}";

    private static IEnumerable<string> Leaves(Command command) => command.Subcommands.Count == 0
        ? [command.Name] : command.Subcommands.SelectMany(Leaves).Select(below => $"{command.Name} {below}");
}
