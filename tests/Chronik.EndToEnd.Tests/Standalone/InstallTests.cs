using System.IO.Compression;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>
/// The promises of docs/start/install.md to users who have a git URL and no checkout. Tests the last commit, without later changes.
/// </summary>
[Collection(nameof(Installation))]
[Trait("Tier", "3")]
public sealed class InstallTests(Installation user)
{
    private const string AppHost = """
        using Aspire.Hosting;

        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        var kafka = builder.AddChronik("kafka");
        await using var app = builder.Build();
        await app.StartAsync();
        await app.ResourceNotifications.WaitForResourceHealthyAsync("kafka").WaitAsync(TimeSpan.FromMinutes(1));
        Console.WriteLine(await kafka.Resource.ConnectionStringExpression.GetValueAsync(default));
        """;

    // Each run adds the queue's next job to a persistent actor, which answers with all its jobs.
    private const string JournalAndQueue = """
        using Akka.Actor;
        using Akka.Hosting;
        using Akka.Persistence;
        using Chronik.Hosting;
        using Chronik.Journal;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("shop", akka => akka.WithRemoteChronik("BROKERS").WithChronikJournal("shop"));
        builder.Services.AddChronikQueue<string>("BROKERS", "jobs", group: "workers", async (job, services, stop) =>
        {
            IActorRef jobs = services.GetRequiredService<ActorSystem>().ActorOf<Jobs>();
            Console.WriteLine($"jobs: {await jobs.Ask<string>(job.Value, stop)}.");
            services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        });
        await builder.Build().RunAsync();

        public sealed class Jobs : ReceivePersistentActor
        {
            private readonly List<string> _jobs = [];

            public Jobs()
            {
                Recover<string>(_jobs.Add);
                Command<string>(job => Persist(job, _ => Sender.Tell(string.Join(", ", [.. _jobs, job]))));
            }

            public override string PersistenceId => "jobs";
        }
        """;

    [ClientFact(Client.Git)]
    public async Task The_tool_and_the_library_run_without_a_checkout()
    {
        await user.InstallAsync();
        AssertExactVersions(user.Packages);
        AssertNoAssemblyIsPackedTwice(user.Packages);
        string installed = Directory.GetFiles(Path.Combine(user.Home, ".dotnet", "tools"), "chronik.dll", SearchOption.AllDirectories)[0];
        NoticesTests.AssertComplete(Path.GetDirectoryName(installed)!);

        string chronik = Path.Combine(user.Home, ".dotnet", "tools", "chronik");
        await using (BrokerProcess tool = new() { File = chronik })
        {
            await tool.StartAsync();
            await Shell.RunAsync(chronik, ["produce", "greetings", "-b", tool.Bootstrap], "hello\n");
            Assert.Equal("hello\n", await Shell.RunAsync(chronik, ["consume", "greetings", "-b", tool.Bootstrap]));
            await AssertJournalAndQueueAsync(chronik, tool.Bootstrap);
        }

        string output = await RunAsync("Chronik.Akka", CodeOf(Page("embedding.md"), "csharp"));
        Assert.Contains("Kafka clients connect to 127.0.0.1:", output, StringComparison.Ordinal);

        output = await RunAsync("Chronik.Hosting", CodeOf(Page("actors.md"), "csharp"));
        Assert.Contains("The order is on disk, at offset 0", output, StringComparison.Ordinal);

        string readme = await File.ReadAllTextAsync(Path.Combine(Shell.Repository, "src", "Chronik.Testing", "README.md"));
        string code = CodeOf(readme, "csharp") + "foreach (var request in broker.Requests) Console.WriteLine(request);\n";
        output = await RunAsync("Chronik.Testing", code);
        Assert.Contains("Produce v9 from test: ok", output, StringComparison.Ordinal);

        string test = Page("testing.md").Split("## xUnit fixtures, and logs")[1];
        foreach (string xunit in (string[])["xunit", "xunit.v3"])
        {
            string package = xunit == "xunit" ? "Chronik.Testing.Xunit" : "Chronik.Testing.XunitV3";
            string tests = CodeOf(test, "csharp");
            if (xunit != "xunit") tests = tests.Replace("using Xunit.Abstractions;", "", StringComparison.Ordinal);
            output = await RunAsync(package, tests, ReferencesFor(xunit));
            Assert.Matches(@"Failed: +0, Passed: +1,", output);
        }

        output = await RunAsync("Chronik.Aspire", AppHost);
        Assert.Contains("localhost:", output, StringComparison.Ordinal);
    }

    [ClientFact(Client.Git)]
    public async Task Every_library_has_its_symbols_beside_it()
    {
        await user.InstallAsync();
        string[] packages = Directory.GetFiles(user.Packages, "Chronik.*.nupkg");
        Assert.NotEmpty(packages.SelectMany(file => LibraryFiles(file, ".dll")));
        Assert.Empty(packages.SelectMany(file => LibraryFiles(file, ".dll").Except(LibraryFiles(file, ".pdb"))));
    }

    private async Task AssertJournalAndQueueAsync(string chronik, string brokers)
    {
        string program = JournalAndQueue.Replace("BROKERS", brokers, StringComparison.Ordinal);
        await Shell.RunAsync(chronik, ["group", "config", "workers", "share.auto.offset.reset=earliest", "-b", brokers]);
        await Shell.RunAsync(chronik, ["produce", "jobs", "-b", brokers], "tea\n");
        Assert.Contains("jobs: tea.", await RunAsync("Chronik.Journal", program), StringComparison.Ordinal);
        await Shell.RunAsync(chronik, ["produce", "jobs", "-b", brokers], "cups\n");
        Assert.Contains("jobs: tea, cups.", await RunAsync("Chronik.Journal", program), StringComparison.Ordinal);
    }

    private static void AssertExactVersions(string packages)
    {
        string manifests = string.Concat(Directory.GetFiles(packages, "*.nupkg").Select(file =>
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            using StreamReader manifest = new(package.Entries.Single(entry => Path.GetExtension(entry.Name) == ".nuspec").Open());
            return manifest.ReadToEnd();
        }));
        Assert.Equal($"[{Only("<version>(.*?)<")}]", Only("<dependency id=\"Chronik[^\"]*\" version=\"(.*?)\""));

        string Only(string pattern) => Assert.Single(Regex.Matches(manifests, pattern).Select(match => match.Groups[1].Value).Distinct());
    }

    private static void AssertNoAssemblyIsPackedTwice(string packages) =>
        Assert.Distinct(Directory.GetFiles(packages, "*.nupkg").SelectMany(file => LibraryFiles(file, ".dll")));

    /// <summary>The paths of a package's files in lib/ that have this extension, without it.</summary>
    private static string[] LibraryFiles(string file, string extension)
    {
        using ZipArchive package = ZipFile.OpenRead(file);
        return
        [
            .. package.Entries.Select(entry => entry.FullName)
                .Where(name => name.StartsWith("lib/", StringComparison.Ordinal) && Path.GetExtension(name) == extension)
                .Select(name => name[..^extension.Length]),
        ];
    }

    /// <summary>Runs a program that references one of the packages, or the tests in it.</summary>
    private async Task<string> RunAsync(string name, string code, string? tests = null)
    {
        string version = await user.InstallAsync();
        string program = Directory.CreateDirectory(Path.Combine(user.Home, $"{name}.Program")).FullName;
        await File.WriteAllTextAsync(Path.Combine(program, "Program.cs"), code);
        await File.WriteAllTextAsync(Path.Combine(program, "program.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <IsTestingPlatformApplication>false</IsTestingPlatformApplication>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{name}" Version="{version}" />
              </ItemGroup>
              {tests}
            </Project>
            """);
        return tests is null ? await user.RunAsync("dotnet", "run", "--project", program) : await user.RunAsync("dotnet", "test", program);
    }

    private static string ReferencesFor(string xunit)
    {
        string versions = File.ReadAllText(Path.Combine(Shell.Repository, "Directory.Packages.props"));
        IEnumerable<string> references = ((string[])[xunit, "xunit.runner.visualstudio", "Microsoft.NET.Test.Sdk"]).Select(package =>
            Regex.Match(versions, $"<PackageVersion (Include=\"{Regex.Escape(package)}\" .*)").Groups[1].Value);
        return $"""
            <ItemGroup>{string.Concat(references.Select(reference => $"<PackageReference {reference}"))}</ItemGroup>
            """;
    }

    private static string Page(string name) => File.ReadAllText(Path.Combine(Shell.Repository, "docs", "build", name));

    private static string CodeOf(string page, string language) =>
        Regex.Match(page, $"^```{language}\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline).Groups[1].Value;
}
