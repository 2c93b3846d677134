/* Puts one text into each place of an Ingress, a Middleware, a route, a Service and the settings that reaches
 * haproxy.
 */
#ifndef KATENA_TEST_INGRESS_TEXT_H
#define KATENA_TEST_INGRESS_TEXT_H

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/haproxy_config.h"
#include "ingress/mirror.h"

#include <assert.h>

/* In these, ' stands for " and ~ for the text. */
static const char *const text_middlewares[] = {
    "{'addPrefix':{'prefix':'/~'}}",
    "{'basicAuth':{'secret':'s','realm':'~'}}",
    "{'basicAuth':{'secret':'s','headerField':'~'}}",
    "{'forwardAuth':{'address':'http://web/~'}}",
    "{'forwardAuth':{'address':'https://~'}}",
    "{'forwardAuth':{'address':'http://"
    "web','authRequestHeaders':['~'],'authResponseHeaders':['~'],'addAuthCookiesToResponse':['~']}}",
    "{'headers':{'customRequestHeaders':{'A':'~'},'customResponseHeaders':{'A':'~'},'contentSecurityPolicy':'"
    "~'}}",
    "{'headers':{'customRequestHeaders':{'~':'a'},'customResponseHeaders':{'~':''}}}",
    "{'headers':{'accessControlAllowOriginList':['~'],'accessControlAllowMethods':['GET']}}",
    "{'headers':{'accessControlAllowOriginList':['*'],'accessControlAllowHeaders':['~'],'"
    "accessControlExposeHeaders':['~']}}",
    "{'inFlightReq':{'amount':1,'sourceCriterion':{'requestHeaderName':'~'}}}",
    "{'ipAllowList':{'sourceRange':['~']}}",
    "{'rateLimit':{'average':1,'period':'~'}}",
    "{'redirectRegex':{'regex':'~','replacement':'a'}}",
    "{'redirectRegex':{'regex':'(a)','replacement':'~'}}",
    "{'redirectScheme':{'scheme':'https','port':'~'}}",
    "{'replacePath':{'path':'~'}}",
    "{'stripPrefix':{'prefixes':['~']}}",
    "{'stripPrefixRegex':{'regex':['~','a']}}",
};
static const char *const text_annotations[] = {
    "{'app-root':'/~'}",
    "{'permanent-redirect':'~'}",
    "{'rewrite-target':'~'}",
    "{'rewrite-target':'https://~'}",
    "{'upstream-vhost':'~'}",
    "{'proxy-body-size':'~','enable-cors':'true'}",
    "{'auth-url':'http://$host/~','auth-signin':'~'}",
    "{'auth-url':'http://web','auth-method':'~'}",
    "{'affinity':'cookie','session-cookie-name':'~'}",
    "{'affinity':'cookie','session-cookie-path':'~','session-cookie-samesite':'~'}",
    "{'configuration-snippet':'~'}",
    "{'configuration-snippet':'more_set_headers ~;'}",
};

static const char *const text_rules[] = {
    "{'matches':[{'path':{'value':'/~'}},{'path':{'type':'Exact','value':'/~'},'method':'GET'}]}",
    "{'matches':[{'path':{'type':'RegularExpression','value':'~'}},{'method':'~'}]}",
    "{'matches':[{'headers':[{'name':'~','value':'a'}]},{'queryParams':[{'name':'~','value':'a'}]}]}",
    "{'matches':[{'headers':[{'name':'a','value':'~'}]},{'queryParams':[{'name':'a','value':'~','type':'"
    "RegularExpression'}]}]}",
    "{'filters':[{'type':'RequestHeaderModifier','requestHeaderModifier':{'add':[{'name':'a','value':'~'}]}}]"
    "}",
    "{'filters':[{'type':'ResponseHeaderModifier','responseHeaderModifier':{'remove':['~']}}]}",
    "{'filters':[{'type':'RequestRedirect','requestRedirect':{'scheme':'~','hostname':'~'}}]}",
    "{'filters':[{'type':'URLRewrite','urlRewrite':{'path':{'type':'ReplaceFullPath','replaceFullPath':'~'}}}"
    "]}",
    "{'filters':[{'type':'URLRewrite','urlRewrite':{'hostname':'~'}}]}",
    "{'filters':[{'type':'CORS','cors':{'allowOrigins':['~']}}]}",
    "{'filters':[{'type':'CORS','cors':{'allowOrigins':['*'],'allowHeaders':['~'],'allowMethods':['*']}}]}",
    "{'timeouts':{'request':'~'}}",
};

static const char *const text_matches[] = {
    "~",
    "Host(`~`)",
    "HostRegexp(`~`)",
    "!Path(`/~`)",
    "PathPrefix(`/~`)",
    "!PathPrefix(`/~`)",
    "!PathRegexp(`^/~`)",
    "Path(`/{a:~}~`)",
    "Method(`~`)",
    "ClientIP(`~`)",
    "Header(`a`,`~`)",
    "!HeaderRegexp(`~`,`a`)",
    "Query(`a`,`~`)",
    "!QueryRegexp(`~`,`a`)",
};

static inline json_t *with_text(const char *pattern, const json_t *text)
{
    buf_auto struct buf whole = BUF_INIT;
    mem_auto char *quoted = json_dumps(text, JSON_ENCODE_ANY);
    for (const char *at = pattern; *at; at++) {
        if (*at == '~')
            buf_append(&whole, quoted + 1, strlen(quoted) - 2);
        else
            buf_putc(&whole, *at == '\'' ? '"' : *at);
    }
    json_t *value = json_loadb(whole.data, whole.len, 0, NULL);
    assert(value);
    return value;
}

static inline void text_put(struct ingress_world *world, enum ingress_kind kind, json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_object_set_new(world->objects[kind], key, object);
}

static inline void text_put_ingress(struct ingress_world *world, const char *name, json_t *annotations,
                                    const char *path)
{
    text_put(world, INGRESS_INGRESSES,
             json_pack("{s{ss ss so} s{s[{ss s{s[{ss ss s{s{ss s{si}}}}]}}]}}", "metadata", "namespace", "n",
                       "name", name, "annotations", annotations, "spec", "rules", "host", name, "http",
                       "paths", "path", path, "pathType", "Prefix", "backend", "service", "name", "web",
                       "port", "number", 80));
}

static inline const json_t *text_secret(void *arg, const json_t *secret)
{
    (void)arg;
    return secret;
}

static inline void text_put_ingresses(struct ingress_world *world, const json_t *text)
{
    for (size_t i = 0; i < sizeof(text_middlewares) / sizeof(*text_middlewares); i++) {
        mem_auto char *name = mem_printf("m%zu", i);
        text_put(world, INGRESS_MIDDLEWARES,
                 json_pack("{s{ss ss} so}", "metadata", "namespace", "n", "name", name, "spec",
                           with_text(text_middlewares[i], text)));
        text_put_ingress(world, name,
                         json_pack("{so}", "traefik.ingress.kubernetes.io/router.middlewares",
                                   json_sprintf("n-%s@kubernetescrd", name)),
                         "/");
    }
    for (size_t i = 0; i < sizeof(text_annotations) / sizeof(*text_annotations); i++) {
        mem_auto char *name = mem_printf("a%zu", i);
        json_auto_t *short_names = with_text(text_annotations[i], text);
        json_t *annotations = json_object(), *value;
        const char *key;
        json_object_foreach(short_names, key, value)
        {
            mem_auto char *full = mem_printf("nginx.ingress.kubernetes.io/%s", key);
            json_object_set(annotations, full, value);
        }
        text_put_ingress(world, name, annotations, "/(.*)");
    }
    mem_auto char *path = mem_printf("/%s", json_string_value(text));
    text_put_ingress(world, "p", json_pack("{ss}", "nginx.ingress.kubernetes.io/rewrite-target", "/$1"),
                     path);
}

static inline void text_put_routes(struct ingress_world *world, const json_t *text)
{
    text_put(world, INGRESS_GATEWAY_CLASSES,
             with_text("{'metadata':{'name':'c'},'spec':{'controllerName':'katena.io/gateway'}}", text));
    text_put(world, INGRESS_GATEWAYS,
             with_text("{'metadata':{'namespace':'n','name':'g'},'spec':{'gatewayClassName':'c','listeners':["
                       "{'name':'a','port':80,'protocol':'HTTP'},{'name':'b','port':80,'protocol':'HTTP','"
                       "hostname':'a~'}]}}",
                       text));
    for (size_t i = 0; i < sizeof(text_rules) / sizeof(*text_rules); i++) {
        json_t *route = with_text("{'metadata':{'namespace':'n'},'spec':{'parentRefs':[{'name':'g'}],"
                                  "'hostnames':['b','~']}}",
                                  text);
        json_t *rule = with_text(text_rules[i], text);
        json_object_set_new(rule, "backendRefs",
                            with_text("[{'name':'web','port':80},{'name':'~','port':80}]", text));
        json_object_set_new(json_at(route, "metadata"), "name", json_sprintf("r%zu", i));
        json_array_append_new(json_array_ensure(json_at(route, "spec"), "rules"), rule);
        text_put(world, INGRESS_HTTP_ROUTES, route);
    }
}

static inline void text_put_ingress_routes(struct ingress_world *world, const json_t *text)
{
    json_t *object =
        with_text("{'metadata':{'namespace':'n','name':'r'},'spec':{'entryPoints':['web']}}", text);
    for (size_t i = 0; i < sizeof(text_matches) / sizeof(*text_matches); i++) {
        mem_auto char *route = mem_printf("{'match':'%s','priority':-%zu,'services':[{'name':'web','port':80,"
                                          "'sticky':{'cookie':{'name':'~'}}}]}",
                                          text_matches[i], i + 1);
        json_array_append_new(json_array_ensure(json_at(object, "spec"), "routes"), with_text(route, text));
    }
    text_put(world, INGRESS_ROUTES, object);
}

/* The files of haproxy, the caller's. The text is a string without U+0000. *served: how many Ingresses are.
 */
static inline json_t *ingress_files_with_text(const json_t *text, size_t *served)
{
    struct ingress_world world = {.certificate = text_secret, .users = text_secret, .client_ca = text_secret};
    struct ingress_plan plan;
    for (int kind = 0; kind < INGRESS_KINDS; kind++)
        world.objects[kind] = json_object();
    text_put(&world, INGRESS_SERVICES,
             with_text("{'metadata':{'namespace':'n','name':'web'},'spec':{'ports':[{'port':80}]}}", text));
    text_put(
        &world, INGRESS_SECRETS,
        with_text("{'metadata':{'namespace':'n','name':'s'},'users':{'a~':'$5$a$b','b':'{PLAIN}~'}}", text));
    text_put(&world, INGRESS_SETTINGS,
             with_text("{'metadata':{'namespace':'kube-system','name':'katena-ingress'},"
                       "'data':{'trusted-proxies':'~','forward-auth-services':'a/~'}}",
                       text));
    text_put_ingresses(&world, text);
    text_put_routes(&world, text);
    text_put_ingress_routes(&world, text);
    ingress_plan_make(&plan, &world);
    json_t *files = haproxy_config_files(
        &(struct haproxy_setup){.plan = &plan, .ports.http = true, .as_nobody = true}, "admin");
    *served = json_object_size(plan.backends);
    ingress_plan_free(&plan);
    ingress_world_free(&world);
    return files;
}

#endif
