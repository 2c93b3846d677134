// Summaries of service accounts, roles and their bindings.
import {labelSelector} from '../selectors.js';
import {chips, lines, link, listSection, related, tableSection, yesNo} from './common.js';

const RBAC = 'rbac.authorization.k8s.io';

const roleLink = ({metadata, roleRef: {kind, name}}) =>
  link(`${kind.toLowerCase()}s.${RBAC}`, kind === 'Role' ? metadata.namespace : '', name, `${kind} ${name}`);

const role = ({rules, aggregationRule}) => ({
  facts: {Aggregates: chips(aggregationRule?.clusterRoleSelectors?.map(labelSelector))},
  sections: tableSection('Rules', ['Resources', 'API groups', 'Verbs', 'Only these names'], rules?.map(rule =>
    [rule.resources ?? rule.nonResourceURLs, rule.apiGroups?.map(group => group || 'core'), rule.verbs, rule.resourceNames].map(list => list?.join(', ')))),
});

const binding = object => ({
  facts: {Role: roleLink(object)},
  sections: tableSection('Subjects', ['Name', 'Kind', 'Namespace'], object.subjects?.map(({kind, name, namespace}) =>
    [kind === 'ServiceAccount' ? link('serviceaccounts', namespace ?? object.metadata.namespace, name) : name, kind, namespace])),
});

function serviceAccount({metadata: {namespace, name}, automountServiceAccountToken, imagePullSecrets}) {
  const namesIt = ({subjects}) => subjects?.some(subject =>
    subject.kind === 'ServiceAccount' && subject.name === name && (subject.namespace ?? namespace) === namespace);
  const bindings = (title, id, scope) => related(id, {namespace: scope}, all =>
    tableSection(title, ['Binding', 'Role'], all.filter(namesIt).map(found => [link(id, scope, found.metadata.name), roleLink(found)])));
  return {
    facts: {
      'Mounts its token': yesNo(automountServiceAccountToken ?? true),
      'Image pull secrets': lines(imagePullSecrets?.map(secret => link('secrets', namespace, secret.name))),
    },
    sections: [
      bindings('Roles in this namespace', `rolebindings.${RBAC}`, namespace),
      bindings('Roles in the whole cluster', `clusterrolebindings.${RBAC}`, ''),
      listSection('Pods', 'pods', {namespace, fields: `spec.serviceAccountName=${name}`}),
    ],
  };
}

export const ACCESS = {
  serviceaccounts: serviceAccount,
  [`roles.${RBAC}`]: role,
  [`clusterroles.${RBAC}`]: role,
  [`rolebindings.${RBAC}`]: binding,
  [`clusterrolebindings.${RBAC}`]: binding,
};
