using System.Threading.Channels;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client.Tests;

/// <summary>One of the four ways to work off a queue, with its default options.</summary>
/// <param name="run">Runs a command of chronik.</param>
internal sealed class Way(string kind, string servers, Func<string, Task<Answer>> run)
{
    public static readonly TheoryData<string> WithHandlers = ["AddQueue", "AddChronikQueue", "actor"];

    public static readonly TheoryData<string> All = ["AddQueue", "AddChronikQueue", "actor", "command"];

    public Login? Login { get; init; }

    /// <summary>Starts a worker, gives that many jobs one answer, and stops in order. Throws the error that the worker reports.</summary>
    /// <param name="answer">With Return, the worker is stopped while its job runs.</param>
    public async Task<string[]> TakeAsync<T>(string topic, string group, int count, JobAnswer answer = JobAnswer.Accept)
        where T : class
    {
        if (kind == "command")
        {
            string option = answer switch { JobAnswer.Return => "--release", JobAnswer.Reject => "--follow --reject", _ => "--follow" };
            Answer result = await run($"consume {topic} --share-group {group} -n {count} {option}").WaitAsync(Eventually.Timeout);
            return result.Code == 0 ? result.Output.Split('\n')[..^1] : throw new InvalidOperationException(result.Errors);
        }

        Handler<T> handler = new(answer);
        Channel<string> jobs = handler.Jobs;
        await using WorkerApp app = await WorkerApp.StartAsync(services => Register(services, topic, group, handler));
        foreach (QueueService queue in app.Services.GetServices<IHostedService>().OfType<QueueService>())
            _ = queue.ExecuteTask!.ContinueWith(end => jobs.Writer.TryComplete(end.Exception?.InnerException), TaskScheduler.Default);
        return await jobs.Reader.ReadAllAsync().Take(count).ToArrayAsync().AsTask().WaitAsync(Eventually.Timeout);
    }

    private void Register<T>(IServiceCollection services, string topic, string group, Handler<T> handler)
        where T : class
    {
        services.Configure<HostOptions>(host =>
        {
            host.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore;
            if (handler.Answer == JobAnswer.Return && kind != "actor") host.ShutdownTimeout = TimeSpan.FromMilliseconds(100);
        });
        _ = kind switch
        {
            "AddQueue" => services.AddSingleton(handler).AddChronikClient("chronik", o => LogIn(o).BootstrapServers = servers)
                .AddQueue<T, Handler<T>>(topic, group).Services,
            "AddChronikQueue" => services.AddChronikQueue<T>(
                servers, topic, group, (job, _, stop) => handler.HandleAsync(new(job.Value), stop), o => LogIn(o.Connection)),
            _ => services.AddAkka("shop", akka => akka.WithRemoteChronik(servers, o => LogIn(o))
                .WithActors((system, _) => system.ActorOf(Props.Create(() => new Parent<T>(topic, group, handler))))),
        };
    }

    private TOptions LogIn<TOptions>(TOptions options)
        where TOptions : ChronikConnectionOptions
    {
        (options.User, options.Password) = (Login?.User, Login?.Secret);
        return options;
    }

    private sealed class Handler<T>(JobAnswer answer) : IJobHandler<T>
    {
        public Channel<string> Jobs { get; } = Channel.CreateUnbounded<string>();

        public JobAnswer Answer => answer;

        public Task HandleAsync(Job<T> job, CancellationToken cancellationToken)
        {
            Jobs.Writer.TryWrite($"{job.Value}");
            if (answer == JobAnswer.Reject) throw new RejectRecordException("The test refuses.");
            return answer == JobAnswer.Return ? Task.Delay(Timeout.Infinite, cancellationToken) : Task.CompletedTask;
        }
    }

    private sealed class Parent<T> : ReceiveActor
        where T : class
    {
        public Parent(string topic, string group, Handler<T> handler)
        {
            Context.ActorOf(ChronikShareSubscription.Props<T>(topic, group));
            Receive<SubscriptionFailed>(failed => handler.Jobs.Writer.TryComplete(failed.Cause));
            Receive<Received<T>>(job =>
            {
                if (handler.Answer != JobAnswer.Return) Sender.Tell(handler.Answer == JobAnswer.Reject ? job.Reject : job.Ack);
                handler.Jobs.Writer.TryWrite($"{job.Value}");
            });
        }
    }
}
